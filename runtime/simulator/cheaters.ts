/**
 * A trial's own cheaters: Byzantine behaviours that the author of a protocol writes, such as a wrong
 * share with a valid proof. Each replaces the payloads that one role sends at some steps.
 */
import { ProtocolError } from "../../dsl/errors/errors.ts";
import { isEventWrite } from "../../dsl/projection/script.ts";
import type { EventWrite, Script } from "../../dsl/projection/script.ts";
import { errorMessage, isBytes, isDate } from "../../dsl/support/built-ins.ts";
import { printable } from "../event/show.ts";
import type { ScriptsByRole } from "../monitor/local-types.ts";
import { canonicalText } from "../value/canonical.ts";
import { isPlainObject, mutableCopy } from "../value/plain.ts";
import { mapNamedNodes, namedNodes, payloadOf, unvalidated } from "./edit.ts";

type Cheat = (honest: unknown, context: unknown) => unknown;

export interface Cheater {
  readonly role: string;
  readonly name: string;
  /** The function for each step, by the step's name. */
  readonly cheats: ReadonlyMap<string, Cheat>;
}

/** The fields of a trial that name steps. They may come from code that was not type-checked. */
interface Naming {
  readonly scripts: ScriptsByRole;
  readonly cheaters?: unknown;
  readonly free?: unknown;
}

/**
 * Lists a trial's cheaters.
 * @throws ProtocolError `InvalidInput` for a cheater that names no message of its role
 */
export function cheatersOf({ scripts, cheaters = {} }: Naming): readonly Cheater[] {
  return entriesAt("cheaters", cheaters).flatMap(([role, byName]) => {
    const script = Object.hasOwn(scripts, role) ? scripts[role] : undefined;
    if (script === undefined)
      throw invalid(`cheaters: there is no role '${role}'`, oneOf(Object.keys(scripts)));
    return entriesAt(`cheaters.${role}`, byName).map(([name, steps]) => {
      const path = `cheaters.${role}["${name}"]`;
      const cheats = entriesAt(path, steps).map(([step, cheat]) => {
        const sent = messagesIn([script]);
        if (!sent.includes(step)) throw invalid(`${path}: ${role} sends no '${step}'`, oneOf(sent));
        if (!isCheat(cheat)) throw invalid(`${path}.${step} is not a function`, SHAPE);
        return [step, cheat] as const;
      });
      if (cheats.length === 0) throw invalid(`${path} has no step`, SHAPE);
      return { role, name, cheats: new Map(cheats) };
    });
  });
}

/**
 * Returns the names of the steps whose value a party may choose.
 * @throws ProtocolError `InvalidInput` for a name that is not that of a message
 */
export function freeStepsOf({ scripts, free = [] }: Naming): readonly string[] {
  if (!Array.isArray(free)) throw invalid("free is not a list", 'Write free: ["Label"]');
  const sent = messagesIn(Object.values(scripts));
  return free.map(String).map((step) => {
    if (sent.includes(step)) return step;
    throw invalid(`free: nobody sends '${step}'`, oneOf(sent));
  });
}

/** Names a cheater in a sentence. */
export function cheaterText(name: string): string {
  return `the cheater '${printable(name)}'`;
}

function messagesIn(scripts: readonly Script[]): readonly string[] {
  const writes = scripts.flatMap((script) => namedNodes(script));
  return [...new Set(writes.filter(({ node }) => isEventWrite(node)).map(({ name }) => name))];
}

const SHAPE = 'Write cheaters: { ROLE: { "its name": { LABEL: (honest, context) => payload } } }';

function entriesAt(path: string, value: unknown): readonly (readonly [string, unknown])[] {
  if (typeof value !== "object" || value === null || Array.isArray(value))
    throw invalid(`${path} is not an object`, SHAPE);
  return Object.entries(value).filter(([, each]) => each !== undefined);
}

function isCheat(value: unknown): value is Cheat {
  return typeof value === "function";
}

function oneOf(names: readonly string[]): string {
  return names.length === 0
    ? "Name a role that sends a message"
    : `Name one of ${names.join(", ")}`;
}

function invalid(what: string, todo: string): ProtocolError {
  return new ProtocolError({ code: "InvalidInput", what: printable(what), todo });
}

/** One run of a cheater. It records what the cheater did, so that one that did nothing is not reported as caught. */
export class CheaterRun {
  /** The steps at which the cheater sent another payload than the honest one. */
  readonly forged = new Set<string>();
  readonly #reached = new Set<string>();
  readonly #cheater: Cheater;
  readonly #onOutcome: ((what: string) => void) | undefined;
  #failure: string | undefined;

  /** @param onOutcome is told what each call of the cheater did, in a phrase that follows "the cheater" */
  constructor(cheater: Cheater, onOutcome?: (what: string) => void) {
    this.#cheater = cheater;
    this.#onOutcome = onOutcome;
  }

  /** Returns the role's script with the cheater's payloads. They are sent even if their schema refuses them. */
  applyTo(script: Script): Script {
    return mapNamedNodes(script, (node, step) => {
      const cheat = this.#cheater.cheats.get(step);
      return cheat !== undefined && isEventWrite(node) ? this.#cheating(node, step, cheat) : node;
    });
  }

  /**
   * Says why the run tested nothing, in a phrase that follows "the cheater".
   * @param wasNoticed an honest device noticed the cheat, which excuses steps that did not run after it
   */
  whyUntested(wasNoticed: boolean): string | undefined {
    if (this.#failure !== undefined) return this.#failure;
    const steps = [...this.#cheater.cheats.keys()];
    const missed = steps.filter((step) => !this.#reached.has(step));
    if (this.forged.size > 0 && (wasNoticed || missed.length === 0)) return undefined;
    return missed.length > 0
      ? `never ran at ${missed.join(", ")}, which its device did not reach`
      : `returned the honest payload of ${steps.join(", ")} unchanged`;
  }

  #cheating(node: EventWrite, step: string, cheat: Cheat): EventWrite {
    const encode = (value: unknown) => unvalidated({ ...node, payload: () => value }).payload;
    const payload = async (context: never): Promise<unknown> => {
      const honest = mutableCopy(await payloadOf(node)(context), undefined, true);
      this.#reached.add(step);
      try {
        const answer = await cheat(ownCopy(honest), context);
        if (answer === undefined && honest !== undefined)
          throw new TypeError("it returned nothing");
        const encoded = await encode(answer)(context);
        const isForged =
          canonicalText(mutableCopy(answer, undefined, true)) !== canonicalText(honest);
        if (isForged) this.forged.add(step);
        this.#onOutcome?.(isForged ? `replaces ${step}` : `leaves ${step} unchanged`);
        return encoded;
      } catch (error) {
        const failure = `failed at ${step}: ${printable(errorMessage(error))}`;
        this.#failure ??= failure;
        this.#onOutcome?.(failure);
        return encode(honest)(context);
      }
    };
    return { ...unvalidated(node), payload };
  }
}

/** Copies a payload with its bytes and dates, because a cheater may change it in place. */
function ownCopy(value: unknown): unknown {
  if (isBytes(value)) return Uint8Array.from(value);
  if (isDate(value)) return new Date(value);
  if (Array.isArray(value)) return value.map(ownCopy);
  if (!isPlainObject(value)) return value;
  return Object.fromEntries(Object.entries(value).map(([key, field]) => [key, ownCopy(field)]));
}
