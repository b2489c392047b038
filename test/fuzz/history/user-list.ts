/** Plays random contracts on a service, and compares each user's list with what the global type lets that user know. */
import { inspect } from "node:util";
import { allSteps, isEventStep, partsOf, receiversOf } from "../../../dsl/model/global.ts";
import { everyone } from "../../../dsl/model/role.ts";
import { ask } from "../../../hosts/server/index.ts";
import type { ListedSession } from "../../../hosts/server/index.ts";
import { Chance } from "../../../runtime/simulator/world/chance.ts";
import { officeOf } from "../../hosts/server/workflows/office.ts";
import { Actions } from "../contracts/actions.ts";
import { pick } from "../hosts/contract.ts";
import type { Act, Facts, Global, List, Step } from "../steps.ts";
import type { Program } from "./programs.ts";

export const FATES = [
  "goes on",
  "cancelled",
  "times out",
  "fails",
  "stalls",
  "cannot wake",
] as const;
const THROWN = "text of the application's error";
const LABEL = /\b(?:[APW]|Loop)\d+\b/g;

/** The steps in `steps` and in their callees that the role performs or receives. */
function stepsOf(role: string, steps: List, roles: readonly string[]): readonly Step[] {
  if (!roles.includes(role)) return [];
  return allSteps(steps).flatMap((step): readonly Step[] => {
    if (step.verb === "call") {
      const callee = step.choreography as Global;
      const inner = stepsOf(role, callee.steps, Object.keys(callee.roles));
      return role in callee.roles ? [step, ...inner] : [];
    }
    if (isEventStep(step))
      return [step.by, ...receiversOf(step, roles)].includes(role) ? [step] : [];
    if (step.verb === "rec") return stepsOf(role, step.steps, roles).length > 0 ? [step] : [];
    const actor = "at" in step ? step.at : "by" in step ? step.by : undefined;
    return actor === role || actor === everyone ? [step] : [];
  });
}

function labelsOf(steps: readonly Step[]): readonly string[] {
  return steps.flatMap(({ label }) => label.match(LABEL) ?? []);
}

/**
 * The steps whose names would give away another role's choice: the role has other steps in another
 * branch, and no message of this one has been sent to it.
 */
function untold(role: string, { steps, roles }: Global, sent: ReadonlySet<string>): string[] {
  const within = (list: List) => labelsOf(stepsOf(role, list, Object.keys(roles)));
  const aborts = (list: List) => allSteps(list).some(({ verb }) => verb === "abort");
  const count = (list: List, label: string) =>
    allSteps(list).filter((s) => s.label === label).length;
  return allSteps(steps).flatMap((step) => {
    if (step.verb !== "choice" || step.by === role || step.by === everyone) return [];
    const branches = partsOf(step).map((part) => part.steps);
    const others = (own: List) => branches.filter((each) => each !== own && !aborts(each));
    return branches.flatMap((own) =>
      within(own).some((label) => sent.has(label)) ||
      others(own).every((each) => within(each).length === 0)
        ? []
        : within(own).filter((label) => count(own, label) === count(steps, label)),
    );
  });
}

function leaksIn(entry: ListedSession, role: string, global: Global, sent: ReadonlySet<string>) {
  const own = stepsOf(role, global.steps, Object.keys(global.roles));
  const text = inspect(entry, { depth: 9, maxStringLength: null });
  const named = [...new Set(text.match(LABEL))];
  const steps = [...entry.waiting, ...(entry.running ?? []), entry.stalled, entry.error?.where];
  const senders = new Set(own.flatMap((step) => (isEventStep(step) ? step.by : [])));
  return [
    ...named.filter((label) => !labelsOf(own).includes(label)),
    ...untold(role, global, sent)
      .filter((label) => steps.some((each) => each?.step === label))
      .map((label) => `${label} before it is told of the branch`),
    ...Object.keys(global.roles)
      .filter((other) => other !== role && !senders.has(other))
      .flatMap((other) => (text.includes(`user ${other}`) ? `the user of ${other}` : [])),
    ...(text.includes(THROWN) ? [THROWN] : []),
  ];
}

export interface Findings {
  readonly faults: Set<string>;
  /** What the same check finds in the operator's list, which has no filter. */
  readonly unfiltered: Set<string>;
  readonly states: Set<string>;
}

function castOf({ roles }: Global) {
  const users = Object.fromEntries(
    Object.keys(roles).map((role) => [
      role,
      role === "f" ? ["user f1", "user f2"] : `user ${role}`,
    ]),
  );
  const players = Object.entries(users).flatMap(([role, each]) =>
    [each].flat().map((user) => ({ role, user })),
  );
  return { players, users };
}

function stateOf({ stalled, blocked, error, endedAt }: Partial<ListedSession> = {}): string {
  if (stalled !== undefined) return "stalled";
  if (blocked !== undefined) return "blocked";
  return error?.reason ?? (endedAt === undefined ? "open" : "completed");
}

/** Lists after every move. After a few moves, the session meets its fate. */
export async function play(program: Program, fate: (typeof FATES)[number], found: Findings) {
  const { global, style, protocol } = program;
  const chance = new Chance(style.seed, fate);
  const sent = new Set<string>();
  let isStruck = false;
  const strike = (...fates: (typeof fate)[]): void => {
    if (isStruck && fates.includes(fate)) throw new Error(THROWN);
  };
  const mixed = (tree: unknown, name = ""): unknown => {
    if (typeof tree !== "function")
      return Object.fromEntries(
        Object.entries(tree as object).map(([at, part]) => [at, mixed(part, at)]),
      );
    if (name !== "inputs" && chance.happens(["fails", "stalls"].includes(fate) ? 0.5 : 0.9))
      return ask;
    return (known: Facts) => (strike("fails", "stalls"), sent.add(name), (tree as Act)(known));
  };
  const actions = mixed(new Actions(global, style).functions());
  const office = await officeOf("SQLite", protocol, {
    actions: () => (strike("cannot wake"), actions),
    inputs: () => ({}),
    onFailure: fate === "stalls" ? "stall" : "abort",
    limits: { cachedSessions: 0 },
  });
  const { players, users } = castOf(global);
  const look = async (seconds: number): Promise<void> => {
    await office.cluster.pass(seconds);
    // A pin has no action, so only the ledger shows it.
    for (const { step, value } of await office.service.history("s"))
      if (Array.isArray(value)) sent.add(step);
    const [all] = await office.service.list({ id: "s" });
    found.states.add(stateOf(all));
    for (const { role, user } of players) {
      const [entry] = await office.service.list({ id: "s", user });
      if (entry === undefined || all === undefined) throw new Error(`${user} has no entry`);
      const where = `seed ${style.seed}, ${fate}, ${global.session}: ${user}`;
      for (const leak of leaksIn(entry, role, global, sent))
        found.faults.add(`${where} is shown ${leak}`);
      for (const leak of leaksIn(all, role, global, sent))
        found.unfiltered.add(leak.replace(LABEL, "a step"));
      for (const { step } of await office.service.prompts({ user }))
        if (!entry.waiting.some((each) => each.step === step && each.roles.includes(role)))
          found.faults.add(`${where} is not shown its prompt ${step}`);
    }
  };
  const move = async (): Promise<void> => {
    const prompts = await office.service.prompts();
    if (prompts.length === 0) return look(4);
    const { step, branches, user, promptId } = pick(chance, prompts);
    const value = branches ? pick(chance, branches) : { text: "said" };
    const answering = office.service.answer("s", step, value, { user, promptId });
    // An answer waits for a timer that is due, which may close its prompt.
    const [answer] = await Promise.allSettled([answering, office.cluster.pass(3)]);
    if (answer.status === "fulfilled") sent.add(step);
    await look(0);
  };
  await office.service.start({ id: "s", users });
  await look(3);
  for (let left = chance.below(4); left > 0; left -= 1) await move();
  isStruck = true;
  if (fate === "cancelled") await office.service.cancel("s");
  else if (fate === "times out") await office.restart({}, protocol, 1_000_000);
  else for (let left = fate === "cannot wake" ? 1 : 8; left > 0; left -= 1) await move();
  await look(3);
  await office.cluster.close();
}
