/** Seeded stories: who plays each role, how each action behaves, and what people do besides answering. */
import { Chance } from "../../../runtime/simulator/world/chance.ts";
import { FAMILY, pick } from "../hosts/contract.ts";
import { SERVER } from "../hosts/story.ts";
import { PARAMS, SECONDS, randomContract, withoutDevice } from "./contract.ts";
import type { Contract, Step } from "./contract.ts";

const MEMBERS = ["guest1", "guest2"];
const STORIES_PER_CONTRACT = 4;

export interface Action extends Step {
  /** A `job` runs until the director finishes it. The last two kinds leave state on `device`. */
  readonly kind: "instant" | "prompt" | "job" | "state" | "slow state";
  readonly hasUndo: boolean;
  /** The first attempt fails, and the second follows after this many seconds. */
  readonly pause?: number;
  readonly throws?: boolean;
  /** By iteration, how often the director waits for a timer or deadline before it answers the prompt or finishes the job. */
  readonly waits: readonly number[];
}

export interface Incident {
  readonly kind:
    | "cancel"
    | "leave"
    | "reassign"
    | "reload"
    | "close"
    | "early answer"
    | "repeated answer"
    | "late answer";
  readonly who: string;
  /** The incident happens at the first rest after this step has begun. */
  readonly at: string;
}

export interface Story {
  readonly seed: number;
  readonly contract: Contract;
  /** The roles of each client. The server plays the others. */
  readonly clients: Readonly<Record<string, readonly string[]>>;
  readonly actions: readonly Action[];
  readonly incidents: readonly Incident[];
  /** A person on the server answers a choice together with its branch's first message. */
  readonly answersBranches?: boolean;
  /** Servers get no `onFailure` or `closeTimeout`, and an operator cancels a session as soon as a failed step stalls it. */
  readonly hasDefaults?: boolean;
  /** The behaviour of a finished job without `once` when a replay calls it again, under `rerun: true`. */
  readonly onReplay: "repeats" | "differs" | "throws" | "hangs";
}

export function randomStory(seed: number): Story {
  return storyFor(seed, randomContract(Math.floor(seed / STORIES_PER_CONTRACT)));
}

/** A story whose contract also has dates and interrupts. */
export function datedStory(seed: number): Story {
  return storyFor(seed, randomContract(seed, true));
}

function storyFor(seed: number, contract: Contract): Story {
  const chance = new Chance(seed, "sleep", "story");
  const hasClient = chance.happens(0.3) && !contract.roles.includes("bank");
  const plain = contract.steps.find(
    ({ once, branches, place, by, isOptional }) =>
      contract.reruns && !once && !branches && !place.block && isOptional !== true && by !== FAMILY,
  );
  const actions = contract.steps.map((step): Action => {
    if (step !== plain || chance.happens(0.4)) return randomAction(chance, step);
    return { ...step, kind: pick(chance, ["state", "slow state"]), hasUndo: false, waits: [] };
  });
  // A role outside a race allows for all of its time, so that a later timeout would take weeks.
  const mayTimeOut =
    contract.roles.length === 2 || !contract.source.includes(`${SECONDS.longWithin}`);
  return {
    seed,
    contract,
    clients: hasClient ? { ann: ["buyer"] } : {},
    actions: actions.map((each) =>
      mayTimeOut || each.place.block !== undefined ? each : { ...each, waits: [] },
    ),
    incidents: randomIncidents(chance, actions, hasClient),
    onReplay: pick(chance, ["repeats", "differs", "throws"]),
  };
}

/** The story with reassignments and answers to branches. Their draws leave the rest of a seed's story as it is. */
export function withDeputies(story: Story): Story {
  const chance = new Chance(story.seed, "sleep", "deputies");
  const answersBranches = chance.happens(0.6);
  const asked = new Set(
    story.actions.flatMap(({ label, branches }) =>
      answersBranches && branches !== undefined ? [label, ...branches] : [],
    ),
  );
  const actions = story.actions.map((each) =>
    asked.has(each.label) && !each.kind.endsWith("state") ? asPrompt(each) : each,
  );
  const prompts = actions.filter(
    ({ kind, by }) => kind === "prompt" && clientOf(story, by) === undefined,
  );
  const count = prompts.length === 0 ? 0 : pick(chance, [0, 1, 1, 2]);
  const reassignments = Array.from({ length: count }, (): Incident => {
    const { by, label } = pick(chance, prompts);
    return { kind: "reassign", who: by === FAMILY ? pick(chance, MEMBERS) : SERVER, at: label };
  });
  const incidents = [...story.incidents, ...reassignments];
  return { ...story, actions, incidents, answersBranches };
}

/** The story with default settings. Only some of those with state on `device` keep their header. */
export function withDefaults(story: Story): Story {
  const hasState = (action: Action): boolean => action.kind.endsWith("state");
  const { kind } = story.actions.find(hasState) ?? {};
  const isDrawn = new Chance(story.seed, "sleep", "defaults").happens(0.5);
  if (kind === "slow state" || (kind === "state" && isDrawn))
    return { ...story, hasDefaults: true };
  return {
    ...story,
    contract: withoutDevice(story.contract),
    actions: story.actions.map((each) => (hasState(each) ? { ...each, kind: "instant" } : each)),
    hasDefaults: true,
  };
}

/** The option `inputs`, which only a header with `device` demands. */
export function inputsOf({ contract }: Story, inputs: object): object {
  return contract.source.includes("device:") ? { inputs } : {};
}

function asPrompt({ pause: _pause, throws: _throws, ...action }: Action): Action {
  return { ...action, kind: "prompt" };
}

function randomAction(chance: Chance, step: Step): Action {
  const { block } = step.place;
  const isContested = block === "main" || step.isOptional === true || step.until !== undefined;
  const kind = pick(chance, kindsOf(step));
  const wait = (): number => {
    // A server renews its lease for as long as a job runs, which is slow to play up to a date.
    if (kind === "job" && (step.until !== undefined || step.place.rival === "date"))
      return Number(chance.happens(0.05));
    if (step.place.rival === "message") return pick(chance, [0, 0, 1]);
    if (block === "main") return pick(chance, [0, 1, 2]);
    if (block === "timer") return 0;
    if (kind === "job") return Number(chance.happens(isContested ? 0.2 : 0.01));
    return Number(chance.happens(isContested ? 0.3 : 0.04));
  };
  const hasUndo = step.once && chance.happens(0.65);
  const action = { ...step, kind, hasUndo, waits: [wait(), wait()] };
  if (kind === "prompt" || step.branches !== undefined || block === "timer") return action;
  if (kind === "job") return { ...action, throws: chance.happens(0.08) };
  if (!chance.happens(block === "main" ? 0.8 : 0.12)) return action;
  const isLong = block === "main" && chance.happens(0.7);
  return { ...action, pause: isLong ? SECONDS.longPause : SECONDS.shortPause };
}

/** The members of a family wait for the director, so that the speed of a host does not choose their quorum. */
function kindsOf({ by, place, isOptional }: Step): readonly Action["kind"][] {
  if (by === FAMILY || isOptional === true) return ["prompt", "prompt", "prompt", "job"];
  // The director orders two rival messages, and not the speed of a host.
  if (place.rival === "message") return ["prompt"];
  if (place.block === "main") return ["prompt", "prompt", "job", "instant"];
  if (place.block === "timer") return ["instant", "instant", "job"];
  return ["instant", "instant", "prompt", "job"];
}

function randomIncidents(
  chance: Chance,
  actions: readonly Action[],
  hasClient: boolean,
): readonly Incident[] {
  const incidents: Incident[] = [];
  const draw = (share: number, kind: Incident["kind"], who: string, among = actions): void => {
    if (among.length > 0 && chance.happens(share))
      incidents.push({ kind, who, at: pick(chance, among).label });
  };
  const prompts = actions.filter(({ kind }) => kind === "prompt");
  draw(0.3, "early answer", SERVER, actions.slice(0, 2));
  draw(0.25, "repeated answer", SERVER, prompts);
  draw(0.5, "late answer", SERVER, prompts);
  if (actions.some(({ by }) => by === FAMILY))
    draw(0.6, "leave", pick(chance, MEMBERS), actions.slice(0, 3));
  if (hasClient) {
    draw(0.3, "reload", "ann");
    draw(0.3, "close", "ann");
    draw(
      0.5,
      "cancel",
      "ann",
      actions.filter(({ isOptional }) => isOptional === true),
    );
  }
  draw(0.2, "cancel", hasClient && chance.happens(0.5) ? "ann" : SERVER, actions.slice(1));
  return incidents;
}

export function clientOf({ clients }: Story, role: string): string | undefined {
  return Object.keys(clients).find((name) => clients[name]?.includes(role) === true);
}

/** The users of `service.start`, which are also the devices of a fleet. */
export function castOf(story: Story): Record<string, string | string[]> {
  return Object.fromEntries(
    story.contract.roles.map((role) => [
      role,
      role === FAMILY ? MEMBERS : (clientOf(story, role) ?? SERVER),
    ]),
  );
}

export function paramsOf({ contract }: Story): { readonly params?: object } {
  return contract.dates === undefined ? {} : { params: PARAMS };
}

export function storyText({ contract, clients, actions, onReplay }: Story): string {
  const texts = actions.map(({ label, kind, hasUndo, pause, throws }) =>
    [
      `${label}:`,
      kind,
      hasUndo && "+undo",
      pause !== undefined && `+pause ${pause}s`,
      throws === true && "+throws",
    ]
      .filter(Boolean)
      .join(" "),
  );
  return [
    contract.source.replaceAll(/export const |, schema: note|, device: type<object>\(\)/g, ""),
    texts.join("; "),
    `clients: ${JSON.stringify(clients)}; a replayed job ${onReplay}`,
  ].join("\n");
}
