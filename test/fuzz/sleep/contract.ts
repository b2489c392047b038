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
  /** Every date is a multiple of this. It outlasts the steps between two dates. */
  betweenDates: 12_500,
} as const;

/** The params of a contract with dates. Every stage's clock starts at `new Date(0)`. */
export const PARAMS = { first: new Date(SECONDS.betweenDates * 1000) };

/** The `until` of a wait or a message. */
export interface Dated {
  readonly source: "params" | "message";
  /** By iteration, in seconds. */
  readonly times: readonly number[];
  readonly place: Place;
}

/** A step that has an action. */
export interface Step {
  /** Inside a call, it follows the call's label and a dot. */
  readonly label: string;
  readonly by: string;
  readonly once: boolean;
  /** The single roles that receive its message. */
  readonly to?: readonly string[];
  readonly isOptional?: boolean;
  readonly isLocal?: boolean;
  /** The branches of a choice. */
  readonly branches?: readonly string[];
  /** The choice's first branch repeats its loop. */
  readonly repeats?: boolean;
  readonly until?: Dated;
  /** The date of the wait directly before this step. */
  readonly follows?: Dated;
  readonly interrupts?: boolean;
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
  /** What ends the race in place of a timer of fixed length. */
  readonly rival?: "date" | "message";
}

export interface Contract {
  readonly source: string;
  readonly roles: readonly string[];
  readonly steps: readonly Step[];
  readonly reruns: boolean;
  /** The dates of all steps and iterations, in seconds. Absent if the contract has no params. */
  readonly dates?: readonly number[];
  readonly datedTimers?: readonly DatedTimer[];
}

/** A race's block that begins with a wait until a date. */
export interface DatedTimer {
  readonly race: Place["race"];
  readonly arbiter: string;
  readonly date: Dated;
  /** A wait of fixed length follows its reminder. */
  readonly waitsAgain: boolean;
}

interface Until {
  readonly date: Dated;
  readonly option: string;
  /** The broadcast that announces the date, if it is not read from the params. */
  readonly lead: readonly Part[];
}

const INTERRUPTS = ", interrupts: true";

/** A piece of a choreography. */
interface Part {
  readonly label: string;
  readonly notation: string;
  readonly code: string;
}

/** @param hasDates whether to draw dates and interrupts, from a stream of their own */
export function randomContract(seed: number, hasDates = false): Contract {
  const calendar = hasDates ? new Chance(seed, "sleep", "dates") : undefined;
  return new ContractWriter(new Chance(seed, "sleep", "contract"), calendar).contract();
}

/** The contract with a header that has neither `device` nor `rerun`. */
export function withoutDevice(contract: Contract): Contract {
  const source = contract.source.replaceAll(/, device: type<object>\(\), rerun: \w+/g, "");
  return { ...contract, source, reruns: false };
}

class ContractWriter {
  readonly #chance: Chance;
  readonly #calendar: Chance | undefined;
  readonly #dates: number[] = [];
  readonly #datedTimers: DatedTimer[] = [];
  readonly #hasFamily: boolean;
  readonly #reruns: boolean;
  readonly #steps: Step[] = [];
  readonly #callees: string[] = [];
  /** The single roles of the choreography that is being written, and those that know of its latest step. */
  #singles: readonly string[];
  #aware: readonly string[];
  #labels = 0;
  /** The date of the latest step, if that is a wait which every run passes. */
  #follows: Dated | undefined;
  /** A role outside a call could not compute a date inside it. */
  readonly #mayDateCalls: boolean;

  constructor(chance: Chance, calendar: Chance | undefined) {
    this.#chance = chance;
    this.#calendar = calendar;
    this.#singles = chance.happens(0.25) ? ["shop", "buyer", "bank"] : ["shop", "buyer"];
    this.#aware = this.#singles;
    this.#hasFamily = chance.happens(0.2);
    this.#reruns = chance.happens(0.75);
    this.#mayDateCalls = this.#singles.length === 2 && !this.#hasFamily;
  }

  contract(): Contract {
    const chance = this.#chance;
    const roles = this.#hasFamily ? [...this.#singles, FAMILY] : this.#singles;
    const parts = [this.#broadcast({})];
    if (this.#hasFamily) parts.push(this.#collect());
    for (let left = this.#hasFamily ? 1 : chance.between(1, 2); left > 0; left -= 1)
      parts.push(chance.happens(0.2) ? this.#loop() : this.#construct({}));
    const until = this.#until({}, 0.3);
    const result = this.#broadcast({}, this.#author(), until);
    parts.push(...(until?.lead ?? []), result);
    if (chance.happens(0.35)) parts.push(this.#optional({}, "buyer"));
    const deal = this.#choreography("deal", roles, sequence(parts), result.label);
    const source = [...this.#callees, deal].join("\n");
    const dates = this.#calendar && { dates: this.#dates, datedTimers: this.#datedTimers };
    return { source, roles, steps: this.#steps, reruns: this.#reruns, ...dates };
  }

  #choreography(name: string, roles: readonly string[], body: Part, result: string): string {
    const kinds = roles.map((role) => `${role}: ${role === FAMILY ? "many" : "one"}`).join(", ");
    const params = this.#calendar ? ", params: z.object({ first: z.date() })" : "";
    const head = `roles: { ${kinds} }${params}, session: "${body.notation}", within: ${SECONDS.within}, device: type<object>(), rerun: ${this.#reruns}, sealed: false`;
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
        () => this.#localAndSend(place),
      );
    return pick(this.#chance, ways)();
  }

  #happens(share: number): boolean {
    return this.#calendar?.happens(share) === true;
  }

  /** Draws a date after all earlier ones, or one that has passed when the session starts. */
  #until(place: Place, share: number, pastShare = 0): Until | undefined {
    if (!this.#happens(share) || (place.call !== undefined && !this.#mayDateCalls))
      return undefined;
    const isPast = this.#happens(pastShare);
    const slot = this.#dates.length;
    const turns = place.isInLoop === true ? [0, 1] : [0];
    const times = turns.map((turn) => (isPast ? 0 : (slot + turn + 1) * SECONDS.betweenDates));
    if (!isPast) this.#dates.push(...times);
    const code = isPast ? "() => new Date(0)" : dateCode(slot, place);
    if (isPast || this.#happens(0.5))
      return { date: { source: "params", times, place }, option: `, until: ${code}`, lead: [] };
    const label = this.#label("Terms");
    const [by] = this.#aware;
    const payload = code.replace(/=> (.*)/, `=> ({ from: "${label}", date: $1 })`);
    const options = `by: "${by}", schema: z.object({ from: z.string(), date: z.date() }), payload: ${payload}`;
    this.#follows = undefined;
    return {
      date: { source: "message", times, place },
      option: `, until: ({ ${label} }) => ${label}.date`,
      lead: [part("broadcast", label, options)],
    };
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

  #add(added: Step): void {
    const step = this.#follows ? { ...added, follows: this.#follows } : added;
    this.#follows = undefined;
    const { call } = step.place;
    this.#steps.push(call === undefined ? step : { ...step, label: `${call}.${step.label}` });
  }

  #action(verb: string, step: Omit<Step, "label" | "once">, options: string, until?: Until): Part {
    const label = this.#label(verb === "local" ? "Local" : "M");
    const once = this.#chance.happens(0.55);
    this.#add({ ...step, label, once, ...(until && { until: until.date }) });
    return part(verb, label, options + (until?.option ?? "") + (once ? ", once: true" : ""));
  }

  #local(place: Place, by = this.#author()): Part {
    this.#aware = [by];
    return this.#action("local", { by, place, isLocal: true }, `at: "${by}", result: note`);
  }

  #send(place: Place, by = this.#author(), to = this.#other(by), more = ""): Part {
    this.#aware = [by, to];
    const step = { by, to: [to], place, ...(more === INTERRUPTS && { interrupts: true }) };
    return this.#action("send", step, `by: "${by}", to: "${to}", schema: note${more}`);
  }

  #localAndSend(place: Place): Part {
    const local = this.#local(place);
    const until = this.#until(place, 0.7);
    if (until === undefined) return sequence([local, this.#send(place)]);
    const by = this.#author();
    const to = this.#other(by);
    this.#aware = [by, to];
    const options = `by: "${by}", to: "${to}", schema: note`;
    return sequence([
      local,
      ...until.lead,
      this.#action("send", { by, to: [to], place }, options, until),
    ]);
  }

  #broadcast(place: Place, by = this.#author(), until?: Until): Part {
    const commits = place.block === undefined && this.#chance.happens(0.1) ? ", commits: true" : "";
    this.#aware = this.#singles;
    const to = this.#singles.filter((role) => role !== by);
    return this.#action(
      "broadcast",
      { by, to, place },
      `by: "${by}", schema: note${commits}`,
      until,
    );
  }

  #optional(place: Place, by = this.#author()): Part {
    const to = this.#other(by);
    const options = `by: "${by}", to: "${to}", schema: note, onTimeout: "absent"`;
    const until = this.#until(place, 0.7, 0.1);
    const message = this.#action("send", { by, to: [to], place, isOptional: true }, options, until);
    this.#aware = [to];
    return sequence([...(until?.lead ?? []), { ...message, notation: `${message.label}?` }]);
  }

  #collect(): Part {
    const isOptional = this.#chance.happens(0.5);
    const options = `by: "${FAMILY}", schema: note, atLeast: ${isOptional ? 1 : '"all"'}`;
    const votes = this.#action("collect", { by: FAMILY, place: {}, isOptional }, options);
    return { ...votes, notation: votes.label + (isOptional ? `{any p ∈ ${FAMILY}}` : "*") };
  }

  #wait(at: string, end: number | Until, more = ""): Part {
    this.#aware = [at];
    this.#follows = undefined;
    const option = typeof end === "number" ? `, epochs: ${end}` : end.option;
    return part("wait", this.#label("Wait"), `at: "${at}"${option}${more}`);
  }

  #sleep(place: Place): Part {
    const hasVeto = this.#hasFamily && place.call === undefined && this.#chance.happens(0.7);
    const until = this.#until(place, 0.75, 0.1);
    const veto = hasVeto ? `, vetoedBy: "${FAMILY}"` : "";
    const wait = this.#wait(this.#author(), until ?? SECONDS.timer, veto);
    this.#follows = until?.date;
    return sequence([...(until?.lead ?? []), wait]);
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
    this.#follows = undefined;
    const short = this.#broadcast(place, by);
    const first = this.#broadcast(place, by);
    const rest = this.#chance.happens(0.25) ? abort(by) : this.#construct(place);
    this.#follows = undefined;
    return this.#branches(place, by, [sequence([first, rest]), short]);
  }

  #loop(): Part {
    const label = this.#label("Loop");
    const place = { isInLoop: true };
    this.#follows = undefined;
    const body = this.#construct(place);
    const by = this.#author();
    const follows = this.#takeFollows();
    const again = { label, notation: label, code: `.again("${label}")` };
    const blocks = [sequence([this.#broadcast(place, by), again]), this.#broadcast(place, by)];
    this.#follows = follows;
    const { notation, code } = sequence([body, this.#branches(place, by, blocks)]);
    return {
      label,
      notation: `rec ${label} { ${notation} }`,
      code: `\n  .rec("${label}", { atMost: 2 }, (b) => b${code})`,
    };
  }

  #takeFollows(): Dated | undefined {
    const follows = this.#follows;
    this.#follows = undefined;
    return follows;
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
    const first = dateCode(0, outer).replace(/=> (.*)/, "=> ({ first: $1 })");
    const params = this.#calendar ? first : "() => ({})";
    return part("call", label, `choreography: ${name}, roles: ${roles}, params: ${params}`);
  }

  #race(outer: Place): Part {
    const chance = this.#chance;
    const lead = this.#aware.length < this.#singles.length ? [this.#broadcast(outer)] : [];
    const arbiter = this.#aware.includes("shop") && chance.happens(0.7) ? "shop" : this.#author();
    const other = this.#other(arbiter);
    const hasRivalTimer = chance.happens(0.35);
    const until = hasRivalTimer ? undefined : this.#until(outer, 0.5);
    lead.push(...(until?.lead ?? []));
    const rival = until ? "date" : this.#happens(0.35) ? "message" : undefined;
    const place: Place = { ...outer, race: this.#labels, ...(rival && { rival }) };
    const main: Place = { ...place, block: "main", hasRivalTimer: true };
    const blocks = [this.#mainBlock(main, arbiter, other)];
    const timers = [
      rival === "message"
        ? this.#send(main, other, arbiter)
        : this.#timerBlock({ ...place, block: "timer", hasRivalTimer }, arbiter, other, until),
    ];
    if (hasRivalTimer && rival === undefined) timers.push(this.#wait(arbiter, SECONDS.longTimer));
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
    const hasTimer = place.rival !== "message";
    if (place.call === undefined && chance.happens(0.1) && hasTimer)
      return this.#call(place, by, to);
    const within = chance.happens(0.6) && hasTimer ? `, within: ${SECONDS.longWithin}` : "";
    const first = this.#send(place, by, to, !hasTimer || this.#happens(0.7) ? INTERRUPTS : within);
    return chance.happens(0.6) ? first : sequence([first, this.#send(place, to, by, within)]);
  }

  /** A timer alone, before a reminder, or on both sides of a reminder. */
  #timerBlock(place: Place, arbiter: string, other: string, until?: Until): Part {
    const parts = [this.#wait(arbiter, until ?? SECONDS.timer)];
    const length = pick(this.#chance, [1, 1, 1, 2, 3]);
    if (length > 1) parts.push(this.#send(place, arbiter, other));
    if (length > 2) parts.push(this.#wait(arbiter, SECONDS.timer));
    if (until !== undefined)
      this.#datedTimers.push({
        race: place.race,
        arbiter,
        date: until.date,
        waitsAgain: length > 2,
      });
    return sequence(parts);
  }
}

function part(verb: string, label: string, options: string): Part {
  return { label, notation: label, code: `\n  .${verb}("${label}", { ${options} })` };
}

/** A function for the date so many slots after `params.first`. A callee's params already count the caller's iteration. */
function dateCode(slots: number, { isInLoop, call }: Place): string {
  const hasTurn = isInLoop === true && call === undefined;
  const ms = `${hasTurn ? `(${slots} + turn)` : slots} * ${SECONDS.betweenDates * 1000}`;
  return `({ params${hasTurn ? ", turn" : ""} }) => new Date(params.first.getTime() + ${ms})`;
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
