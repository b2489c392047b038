/** Plays each story resident and in every form, and compares the plays. */
import { Chance } from "../../../runtime/simulator/world/chance.ts";
import { WITH_CHECKPOINTS } from "../checkpoints.ts";
import { compile } from "../hosts/compile.ts";
import { Application } from "./application.ts";
import { coverageOf, overdueCoverageOf } from "./coverage.ts";
import { difference } from "./difference.ts";
import { direct } from "./director.ts";
import { FLEET_FORMS, SERVED_FORMS } from "./forms.ts";
import type { Form } from "./forms.ts";
import { PROMPT_INVARIANTS, violation } from "./invariants.ts";
import { playOverdue } from "./overdue.ts";
import { Play } from "./play.ts";
import { roundText } from "./round.ts";
import type { Round } from "./round.ts";
import { SimulatedStage } from "./stages/fleet.ts";
import { ServiceStage } from "./stages/served.ts";
import type { Deployment } from "./stages/served.ts";
import type { Stage } from "./stages/stage.ts";
import { storyText } from "./story.ts";
import type { Story } from "./story.ts";

export const FORMS: readonly string[] = [
  ...Object.keys({ ...SERVED_FORMS, ...FLEET_FORMS }),
  "overdue",
  "fleet overdue",
];

const DEPLOYMENTS: Readonly<Record<string, Deployment>> = {
  resident: "memory",
  evicted: "uncached",
  moved: "shared",
  overtaken: "unaware",
};

export interface Verdict {
  readonly story: Story;
  readonly form: string;
  /** The first difference, with the rounds that lead to it. */
  readonly failure: string | undefined;
  readonly coverage: readonly string[];
}

/** @param withCheckpoints gives the loops checkpoints in every form, but not in the resident play */
export async function* verdicts(
  stories: readonly Story[],
  names = FORMS,
  withCheckpoints = WITH_CHECKPOINTS,
): AsyncIterable<Verdict> {
  const sources = stories.map(({ contract }) => contract.source);
  const protocols = await compile(sources);
  const disturbed = withCheckpoints ? await compile(sources, true) : protocols;
  for (const [source, plain] of protocols)
    for (const story of stories.filter(({ contract }) => contract.source === source)) {
      const protocolIn = (form: string) =>
        (form === "resident" ? undefined : disturbed.get(source)) ?? plain;
      yield* onHost(
        story,
        { forms: SERVED_FORMS, overdue: "overdue" },
        names,
        (app, form) => new ServiceStage(protocolIn(form), app, DEPLOYMENTS[form] ?? "alone"),
      );
      yield* onHost(
        story,
        { forms: FLEET_FORMS, overdue: "fleet overdue" },
        names,
        (app, form) => new SimulatedStage(protocolIn(form), app),
      );
    }
}

async function* onHost<On extends Stage>(
  story: Story,
  { forms, overdue }: { forms: Readonly<Record<string, Form<On>>>; overdue: string },
  names: readonly string[],
  stageOf: (app: Application, form: string) => On,
): AsyncIterable<Verdict> {
  const perform = async <Result>(
    name: string,
    run: (play: Play<On>) => Promise<Result>,
    script?: readonly Round[],
  ): Promise<[Play, Result]> => {
    const app = new Application(story);
    const play = new Play(app, stageOf(app, name), script);
    try {
      return [play, await run(play)];
    } catch (cause) {
      throw new Error(`${titleOf(story)}\n! ${name}: the play threw\n${historyOf(play)}`, {
        cause,
      });
    } finally {
      await play.stage.close();
    }
  };
  if (names.includes(overdue)) {
    const chance = new Chance(story.seed, "sleep", overdue);
    const [play, found] = await perform(overdue, (each) => playOverdue(each, chance));
    const failure = found === undefined ? undefined : `${found}\n${historyOf(play)}`;
    yield { story, form: overdue, failure, coverage: overdueCoverageOf(play) };
  }
  const chosen = Object.entries(forms).filter(([name]) => names.includes(name));
  if (chosen.length === 0) return;
  const [resident] = await perform("resident", direct);
  const hasEnded = resident.rounds.at(-1)?.move.kind === "end";
  const fault = hasEnded ? violation(resident, PROMPT_INVARIANTS) : "it does not end";
  if (fault !== undefined) {
    yield {
      story,
      form: "resident",
      failure: `${fault}\n${historyOf(resident)}`,
      coverage: [],
    };
    return;
  }
  for (const [name, form] of chosen) {
    const chance = new Chance(story.seed, "sleep", name);
    const [play, failure] = await perform(
      name,
      (each) => repeat(each, form, chance),
      resident.rounds,
    );
    yield { story, form: name, failure, coverage: coverageOf(name, play) };
  }
}

/** Repeats the resident play's moves, up to the first difference. */
async function repeat<On extends Stage>(
  play: Play<On>,
  form: Form<On>,
  chance: Chance,
): Promise<string | undefined> {
  for (let [expected] = play.ahead; expected !== undefined; [expected] = play.ahead) {
    const { move } = expected;
    if (move.kind === "begin") await play.make(move);
    else await form({ play, move, chance });
    await play.rest(move);
    const found = violation(play, {}) ?? difference(play);
    if (found !== undefined)
      return `${found}\n${historyOf(play)}\n  resident: ${roundText(expected)}`;
  }
  return undefined;
}

/** Prints each failure at once. */
export async function playAll(
  stories: readonly Story[],
  names = FORMS,
  withCheckpoints = WITH_CHECKPOINTS,
): Promise<{ failed: readonly string[]; covered: ReadonlySet<string> }> {
  const failed: string[] = [];
  const covered = new Set<string>();
  let shown: Story | undefined;
  for await (const { story, form, failure, coverage } of verdicts(
    stories,
    names,
    withCheckpoints,
  )) {
    for (const each of coverage) covered.add(each);
    if (failure === undefined) continue;
    console.error(
      `${story === shown ? "" : `${titleOf(story)}\n`}! ${story.seed} ${form}: ${failure}`,
    );
    shown = story;
    failed.push(`${story.seed} ${form}`);
  }
  return { failed, covered };
}

function titleOf(story: Story): string {
  return `SEED=${story.seed} STORIES=1${story.contract.dates ? " DATES=1" : ""}\n${storyText(story)}`;
}

function historyOf({ rounds }: Play): string {
  return rounds.map((round) => `  ${roundText(round)}`).join("\n");
}
