/** Seeded contracts with choices, loops, calls, waits and races. Each step is by a role that knows of the step before it. */
import { Chance } from "../../../runtime/simulator/world/chance.ts";
import { FAMILY, pick } from "../hosts/contract.ts";

/** Durations in seconds. They lie so far apart that the time which moves and restarts take cannot reorder them. */
export const SECONDS = {
  shortPause: 150,
  timer: 600,
  longTimer: 1800,
  longPause: 2200,
  within: 3000,
  /** It lets the server be very late while the step's prompt is open. */
  longWithin: 20 * 24 * 3600,
} as const;

/** A step that has an action. */
export interface Step {
  /** Inside a call, it follows the call's label and a dot. */
  readonly label: string;
  readonly by: string;
  readonly once: boolean;
  readonly isOptional?: boolean;
  readonly isLocal?: boolean;
  /** The branches of a choice. */
  readonly branches?: readonly string[];
  /** The choice's first branch repeats its loop. */
  readonly repeats?: boolean;
  readonly place: Place;
}

interface Place {
  readonly call?: string;
  readonly isInLoop?: boolean;
  /** Tells the races of a contract apart. */
  readonly race?: number;
  /** In a race: the block that begins with an action, or one that begins with a timer. */
  readonly block?: "main" | "timer";
  /** Another block of the race has a timer. */
  readonly hasRivalTimer?: boolean;
}

export interface Contract {
  readonly source: string;
  readonly roles: readonly string[];
  readonly steps: readonly Step[];
  readonly reruns: boolean;
}

/** A piece of a choreography. */
interface Part {
  readonly label: string;
  readonly notation: string;
  readonly code: string;
}

export function randomContract(seed: number): Contract {
  return new ContractWriter(new Chance(seed, "sleep", "contract")).contract();
}

class ContractWriter {
  readonly #chance: Chance;
  readonly #hasFamily: boolean;
  readonly #reruns: boolean;
  readonly #steps: Step[] = [];
  readonly #callees: string[] = [];
  /** The single roles of the choreography that is being written, and those that know of its latest step. */
  #singles: readonly string[];
  #aware: readonly string[];
  #labels = 0;

  constructor(chance: Chance) {
    this.#chance = chance;
    this.#singles = chance.happens(0.25) ? ["shop", "buyer", "bank"] : ["shop", "buyer"];
    this.#aware = this.#singles;
    this.#hasFamily = chance.happens(0.2);
    this.#reruns = chance.happens(0.75);
  }

  contract(): Contract {
    const chance = this.#chance;
    const roles = this.#hasFamily ? [...this.#singles, FAMILY] : this.#singles;
    const parts = [this.#broadcast({})];
    if (this.#hasFamily) parts.push(this.#collect());
    for (let left = this.#hasFamily ? 1 : chance.between(1, 2); left > 0; left -= 1)
      parts.push(chance.happens(0.2) ? this.#loop() : this.#construct({}));
    const result = this.#broadcast({});
    parts.push(result);
    if (chance.happens(0.35)) parts.push(this.#optional({}, "buyer"));
    const deal = this.#choreography("deal", roles, sequence(parts), result.label);
    const source = [...this.#callees, deal].join("\n");
    return { source, roles, steps: this.#steps, reruns: this.#reruns };
  }

  #choreography(name: string, roles: readonly string[], body: Part, result: string): string {
    const kinds = roles.map((role) => `${role}: ${role === FAMILY ? "many" : "one"}`).join(", ");
    const head = `roles: { ${kinds} }, session: "${body.notation}", device: type<object>(), within: ${SECONDS.within}${this.#reruns ? "" : ", rerun: false"}`;
    return `export const ${name} = choreography("${name}", { ${head} })${body.code}.returns("${result}");`;
  }

  #construct(place: Place): Part {
    const race = (): Part => this.#race(place);
    const wait = (): Part => this.#sleep(place);
    const ways = [race, race, race, wait, wait, () => this.#optional(place)];
    if (place.call === undefined)
      ways.push(
        () => this.#choice(place),
        () => this.#call(place),
        () => sequence([this.#local(place), this.#send(place)]),
      );
    return pick(this.#chance, ways)();
  }

  #label(stem: string): string {
    this.#labels += 1;
    return `${stem}${this.#labels}`;
  }

  #author(): string {
    return pick(this.#chance, this.#aware);
  }

  #other(role: string): string {
    return pick(
      this.#chance,
      this.#singles.filter((each) => each !== role),
    );
  }

  #add(step: Step): void {
    const { call } = step.place;
    this.#steps.push(call === undefined ? step : { ...step, label: `${call}.${step.label}` });
  }

  #action(verb: string, step: Omit<Step, "label" | "once">, options: string): Part {
    const label = this.#label(verb === "local" ? "Local" : "M");
    const once = this.#chance.happens(0.55);
    this.#add({ ...step, label, once });
    return part(verb, label, once ? `${options}, once: true` : options);
  }

  #local(place: Place, by = this.#author()): Part {
    this.#aware = [by];
    return this.#action(
      "local",
      { by, place, isLocal: true },
      `at: "${by}", result: type<object>()`,
    );
  }

  #send(place: Place, by = this.#author(), to = this.#other(by), more = ""): Part {
    this.#aware = [by, to];
    return this.#action("send", { by, place }, `by: "${by}", to: "${to}", schema: note${more}`);
  }

  #broadcast(place: Place, by = this.#author()): Part {
    const commits = place.block === undefined && this.#chance.happens(0.1) ? ", commits: true" : "";
    this.#aware = this.#singles;
    return this.#action("broadcast", { by, place }, `by: "${by}", schema: note${commits}`);
  }

  #optional(place: Place, by = this.#author()): Part {
    const to = this.#other(by);
    const options = `by: "${by}", to: "${to}", schema: note, onTimeout: "absent"`;
    const message = this.#action("send", { by, place, isOptional: true }, options);
    this.#aware = [to];
    return { ...message, notation: `${message.label}?` };
  }

  #collect(): Part {
    const isOptional = this.#chance.happens(0.5);
    const options = `by: "${FAMILY}", schema: note, atLeast: ${isOptional ? 1 : '"all"'}`;
    const votes = this.#action("collect", { by: FAMILY, place: {}, isOptional }, options);
    return { ...votes, notation: votes.label + (isOptional ? `{any p ∈ ${FAMILY}}` : "*") };
  }

  #wait(at: string, seconds: number, more = ""): Part {
    this.#aware = [at];
    return part("wait", this.#label("Wait"), `at: "${at}", epochs: ${seconds}${more}`);
  }

  #sleep(place: Place): Part {
    const hasVeto = this.#hasFamily && place.call === undefined && this.#chance.happens(0.7);
    return this.#wait(this.#author(), SECONDS.timer, hasVeto ? `, vetoedBy: "${FAMILY}"` : "");
  }

  #branches(place: Place, by: string, blocks: readonly Part[]): Part {
    const branches = blocks.map(({ label }) => label);
    const label = branches.join(" | ");
    const repeats = blocks[0]?.code.includes(".again(") === true;
    this.#add({ label, by, once: false, branches, repeats, place });
    return {
      ...part("choice", label, `by: "${by}", branches: ${bodies(blocks)}`),
      notation: `{ ${blocks.map(({ notation }) => notation).join(" | ")} }`,
    };
  }

  #choice(place: Place): Part {
    const by = this.#author();
    const short = this.#broadcast(place, by);
    const first = this.#broadcast(place, by);
    const rest = this.#chance.happens(0.25) ? abort(by) : this.#construct(place);
    return this.#branches(place, by, [sequence([first, rest]), short]);
  }

  #loop(): Part {
    const label = this.#label("Loop");
    const place = { isInLoop: true };
    const body = this.#construct(place);
    const by = this.#author();
    const again = { label, notation: label, code: `.again("${label}")` };
    const blocks = [sequence([this.#broadcast(place, by), again]), this.#broadcast(place, by)];
    const { notation, code } = sequence([body, this.#branches(place, by, blocks)]);
    return {
      label,
      notation: `rec ${label} { ${notation} }`,
      code: `\n  .rec("${label}", { atMost: 2 }, (b) => b${code})`,
    };
  }

  #call(outer: Place, by = this.#author(), to = this.#other(by)): Part {
    const label = this.#label("Call");
    const name = label.toLowerCase();
    const place = { ...outer, call: label };
    const singles = this.#singles;
    this.#singles = [by, to];
    const parts = [this.#send(place, by)];
    if (place.block === undefined) parts.push(this.#construct(place));
    const result = this.#broadcast(place);
    this.#callees.push(
      this.#choreography(name, [by, to], sequence([...parts, result]), result.label),
    );
    this.#singles = singles;
    const roles = `{ ${by}: "${by}", ${to}: "${to}" }`;
    return part("call", label, `choreography: ${name}, roles: ${roles}, params: () => ({})`);
  }

  #race(outer: Place): Part {
    const chance = this.#chance;
    const lead = this.#aware.length < this.#singles.length ? [this.#broadcast(outer)] : [];
    const arbiter = this.#aware.includes("shop") && chance.happens(0.7) ? "shop" : this.#author();
    const other = this.#other(arbiter);
    const hasRivalTimer = chance.happens(0.35);
    const race = this.#labels;
    const blocks = [
      this.#mainBlock({ ...outer, race, block: "main", hasRivalTimer: true }, arbiter, other),
    ];
    const timers = [
      this.#timerBlock({ ...outer, race, block: "timer", hasRivalTimer }, arbiter, other),
    ];
    if (hasRivalTimer) timers.push(this.#wait(arbiter, SECONDS.longTimer));
    for (const timer of timers) blocks.splice(chance.between(0, blocks.length), 0, timer);
    this.#aware = [arbiter];
    const label = blocks.map((block) => block.label).join(" || ");
    const notation = `first ( ${blocks.map((block) => block.notation).join(" || ")} )`;
    const code = `\n  .parallel("${label}", ${bodies(blocks)}, { first: "${arbiter}" })`;
    return sequence([...lead, { label, notation, code }]);
  }

  #mainBlock(place: Place, arbiter: string, other: string): Part {
    const chance = this.#chance;
    const [by, to] = chance.happens(0.5) ? [arbiter, other] : [other, arbiter];
    if (place.call === undefined && chance.happens(0.1)) return this.#call(place, by, to);
    const within = chance.happens(0.6) ? `, within: ${SECONDS.longWithin}` : "";
    const first = this.#send(place, by, to, within);
    return chance.happens(0.6) ? first : sequence([first, this.#send(place, to, by, within)]);
  }

  /** A timer alone, before a reminder, or on both sides of a reminder. */
  #timerBlock(place: Place, arbiter: string, other: string): Part {
    const parts = [this.#wait(arbiter, SECONDS.timer)];
    const length = pick(this.#chance, [1, 1, 1, 2, 3]);
    if (length > 1) parts.push(this.#send(place, arbiter, other));
    if (length > 2) parts.push(this.#wait(arbiter, SECONDS.timer));
    return sequence(parts);
  }
}

function part(verb: string, label: string, options: string): Part {
  return { label, notation: label, code: `\n  .${verb}("${label}", { ${options} })` };
}

function abort(by: string): Part {
  return part("abort", "abort", `by: "${by}", reason: "sold out"`);
}

function sequence(parts: readonly Part[]): Part {
  return {
    label: parts[0]?.label ?? "",
    notation: parts.map(({ notation }) => notation).join(" . "),
    code: parts.map(({ code }) => code).join(""),
  };
}

function bodies(blocks: readonly Part[]): string {
  return `{ ${blocks.map(({ label, code }) => `${label}: (b) => b${code}`).join(", ")} }`;
}
