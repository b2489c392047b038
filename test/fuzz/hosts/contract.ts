/** Seeded contracts: a sequence of steps, each by a role that knows of the one before. */
import { Chance } from "../../../runtime/simulator/world/chance.ts";

/** The only role with several members. */
export const FAMILY = "guest";
/** Seconds: the head's deadline, and that of the first optional step. */
export const WITHIN = 100;
export const OPTIONAL_WITHIN = 40;

export interface Step {
  readonly label: string;
  readonly verb: "local" | "send" | "broadcast" | "collect";
  readonly by: string;
  /** The other roles that wait for it. */
  readonly to: readonly string[];
  readonly once: boolean;
  /** The session can do without an author: the message may be absent, or one member is a quorum. */
  readonly isOptional: boolean;
  readonly commits?: boolean;
}

export interface Contract {
  readonly seed: number;
  readonly roles: readonly string[];
  readonly steps: readonly Step[];
  readonly reruns: boolean;
  readonly race?: Race;
}

/** Some of the contract's steps race against a rival block, which has a side effect and then a message. Only an upset sends that. */
interface Race {
  readonly arbiter: string;
  readonly main: readonly Step[];
  readonly rival: readonly [effect: Step, message: Step];
  readonly isRivalFirst: boolean;
  /** A story adds it. The contract's text does not depend on it. */
  readonly upset?: Upset;
}

/** The rival wins while this step of the main block has its action running, or its prompt open. */
export interface Upset {
  readonly at: Step;
  /** What that action does once it has lost. One that lingers answers when its role no longer waits to undo it first. */
  readonly action: "answers" | "lingers" | "throws";
}

/** The main block, if it loses. */
export function lostSteps({ race }: Contract): readonly Step[] {
  return race?.upset === undefined ? [] : race.main;
}

/** The steps that a completed session has continued with. */
export function pathOf(contract: Contract): readonly Step[] {
  return playedSteps(contract).filter((step) => !lostSteps(contract).includes(step));
}

function playedSteps({ steps, race }: Contract): readonly Step[] {
  if (race?.upset === undefined) return steps;
  return steps.flatMap((step) => (step === race.main.at(-1) ? [step, ...race.rival] : step));
}

export function isRival({ race }: Contract, step: Step): boolean {
  return race?.rival.includes(step) === true;
}

export function withRivals({ steps, race }: Contract): readonly Step[] {
  return [...steps, ...(race?.rival ?? [])];
}

export function pick<Item>(chance: Chance, items: readonly Item[]): Item {
  const item = items[chance.below(items.length)];
  if (item === undefined) throw new RangeError("nothing to pick from");
  return item;
}

export function randomContract(seed: number): Contract {
  const chance = new Chance(seed, "contract");
  const roles = ["shop", "buyer"];
  if (chance.happens(0.6)) roles.push("bank");
  if (chance.happens(0.3)) roles.push(FAMILY);
  for (;;) {
    const steps: Step[] = [];
    for (let left = chance.between(3, 6); left > 0; left -= 1)
      steps.push(nextStep(chance, roles, steps));
    const messages = steps.filter(({ verb }) => verb !== "local");
    const talking = new Set(messages.flatMap(({ by, to }) => [by, ...to]));
    if (talking.size === roles.length)
      return withRace({
        seed,
        roles,
        steps: withCommits(seed, steps),
        reruns: chance.happens(0.8),
      });
  }
}

/** For two contracts in seven, of which one has commit points too. */
function withRace(contract: Contract): Contract {
  const { seed, roles, steps } = contract;
  const chance = new Chance(seed, "race");
  const required = roles.filter((role) => isRequired(contract, role));
  const seeing = ({ by, to }: Step) => required.filter((role) => [by, ...to].includes(role));
  const ways = steps
    .flatMap((last, end) =>
      steps
        .slice(0, end + 1)
        .flatMap((_, start) =>
          seeing(last).map((arbiter) => ({ arbiter, main: steps.slice(start, end + 1) })),
        ),
    )
    .filter(({ main }) => main.every(({ commits, isOptional }) => commits !== true && !isOptional));
  if (![2, 3].includes(seed % 7) || required.length < 2 || ways.length === 0) return contract;
  const { arbiter, main } = pick(chance, ways);
  const other = pick(
    chance,
    required.filter((role) => role !== arbiter),
  );
  // Labels give the order of steps.
  const message = (suffix: string, by: string): Step => ({
    label: `${main.at(-1)?.label}${suffix}`,
    verb: "send",
    by,
    to: [by === other ? arbiter : other],
    once: false,
    isOptional: false,
  });
  const first = { ...message("x", pick(chance, [arbiter, other])), once: true };
  const effect: Step = chance.happens(0.5) ? first : { ...first, verb: "local", to: [] };
  const rival = [effect, message("y", pick(chance, [effect.by, ...effect.to]))] as const;
  return { ...contract, race: { arbiter, main, rival, isRivalFirst: chance.happens(0.5) } };
}

/** For two contracts in seven. It has its own `Chance`, so the other draws of a seed do not depend on it. */
function withCommits(seed: number, steps: readonly Step[]): readonly Step[] {
  if (![1, 3].includes(seed % 7)) return steps;
  const chance = new Chance(seed, "commits");
  const able = steps.filter(
    ({ verb, by, isOptional }) => verb !== "local" && by !== FAMILY && !isOptional,
  );
  const points = able.length === 0 ? [] : [pick(chance, able), pick(chance, able)];
  return steps.map((step) => (points.includes(step) ? { ...step, commits: true } : step));
}

/**
 * Whether a chain of messages leads from the first step to the second, or they are the same.
 *
 * @param isCertain whether the chain must do without optional messages, and those of a block that lost
 */
export function precedes(
  contract: Contract,
  first: Step,
  second: Step,
  isCertain: boolean,
): boolean {
  const { race } = contract;
  const cut = race?.upset?.at.label ?? "";
  const steps = playedSteps(contract).filter(
    (step) => !lostSteps(contract).includes(step) || (!isCertain && step.label < cut),
  );
  const last = (race?.upset === undefined ? race?.main : race.rival)?.at(-1);
  const informed = new Set([first.by]);
  for (const step of steps.slice(steps.indexOf(first), steps.indexOf(second))) {
    if (informed.has(step.by) && !(isCertain && step.isOptional))
      for (const role of step.to) informed.add(role);
    if (race === undefined || step !== last || !informed.has(race.arbiter)) continue;
    for (const { by, to } of [...race.main, ...race.rival])
      for (const role of [by, ...to]) informed.add(role);
  }
  return first.label <= second.label && informed.has(second.by);
}

function nextStep(chance: Chance, roles: readonly string[], before: readonly Step[]): Step {
  const last = before.at(-1);
  const by = pick(chance, last === undefined ? roles : [last.by, ...last.to, ...last.to]);
  const others = roles.filter((role) => role !== by);
  const singles = others.filter((role) => role !== FAMILY);
  const mayBeOptional = before.filter(({ isOptional }) => isOptional).length < 2;
  const isOptional = mayBeOptional && chance.happens(by === FAMILY ? 0.6 : 0.25);
  const step = { label: "ABCDEF".charAt(before.length), by, once: chance.happens(0.5), isOptional };
  if (by === FAMILY) return { ...step, verb: "collect", to: others };
  if (chance.happens(0.2)) return { ...step, verb: "local", to: [], isOptional: false };
  if (chance.happens(0.4)) return { ...step, verb: "broadcast", to: others };
  return { ...step, verb: "send", to: [pick(chance, singles)] };
}

/** The step whose payload is the result, if there is one. */
export function resultStep({ steps, race }: Contract): Step | undefined {
  return steps.findLast(
    (step) => step.verb === "broadcast" && !step.isOptional && race?.main.includes(step) !== true,
  );
}

/** Whether it is a single-device role that no step can do without. */
export function isRequired({ steps }: Contract, role: string): boolean {
  return role !== FAMILY && !steps.some(({ by, isOptional }) => by === role && isOptional);
}

/** Whether the role sends messages from this step on, and the session can do without each of them. */
export function isDispensable({ steps }: Contract, role: string, from = "A"): boolean {
  const messages = steps.filter(
    ({ by, verb, label }) => by === role && verb !== "local" && label >= from,
  );
  return messages.length > 0 && messages.every(({ isOptional }) => isOptional);
}

export function sourceOf(contract: Contract): string {
  return `export const deal = ${contractText(contract)};`;
}

/** The `choreography` expression, which uses the constants `note` and `answer` as its schemas. */
export function contractText(contract: Contract): string {
  const { roles } = contract;
  const parts = partsOf(contract);
  const kinds = roles.map((role) => `${role}: ${role === FAMILY ? "many" : "one"}`).join(", ");
  const session = parts.map(([notation]) => notation).join(" . ");
  return [
    `choreography("deal", { roles: { ${kinds} }, session: "${session}", sealed: false, within: "${WITHIN}s"${contract.reruns ? ", rerun: true" : ""} })`,
    ...parts.map(([, call]) => call),
    `.returns("${resultStep(contract)?.label ?? "nothing"}")`,
  ].join("\n  ");
}

/** The notation and the call of each step, or of the whole race. */
function partsOf({ steps, race }: Contract): readonly (readonly [string, string])[] {
  const callOf = (step: Step): string =>
    `.${step.verb}("${step.label}", { ${optionsOf(step, steps).join(", ")} })`;
  return steps.flatMap((step) => {
    if (race?.main.includes(step) !== true) return [[notationOf(step), callOf(step)] as const];
    if (step !== race.main[0]) return [];
    const blocks: (readonly Step[])[] = race.isRivalFirst
      ? [race.rival, race.main]
      : [race.main, race.rival];
    const bodies = blocks.map(
      (block) => `${block[0]?.label}: (b) => b${block.map(callOf).join("")}`,
    );
    return [
      [
        `first ( ${blocks.map((block) => block.map(notationOf).join(" . ")).join(" || ")} )`,
        `.parallel("${blocks.map(([first]) => first?.label).join(" || ")}", { ${bodies.join(", ")} }, { first: "${race.arbiter}" })`,
      ] as const,
    ];
  });
}

function notationOf({ label, verb, isOptional }: Step): string {
  if (verb === "collect") return isOptional ? `${label}{any p ∈ ${FAMILY}}` : `${label}*`;
  return isOptional ? `${label}?` : label;
}

function optionsOf(step: Step, steps: readonly Step[]): readonly string[] {
  const { verb, by, to, once, isOptional } = step;
  const options =
    verb === "local" ? [`at: "${by}"`, "result: note"] : [`by: "${by}"`, "schema: note"];
  if (verb === "send") options.push(`to: "${to.join()}"`);
  if (step.commits === true) options.push("commits: true");
  if (once) options.push("once: true");
  if (verb === "collect") options.push(`atLeast: ${isOptional ? 1 : '"all"'}`);
  else if (isOptional) {
    // A later optional step must not time out together with one that its author waits for.
    const rank = steps.filter((each) => each.isOptional).indexOf(step) + 1;
    options.push(`within: "${rank * OPTIONAL_WITHIN}s"`, 'onTimeout: "absent"');
  }
  return options;
}
