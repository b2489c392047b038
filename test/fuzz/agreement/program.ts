/** A random choreography with random schemas, and with actions that answer differently each call and check their inputs. */
import { createHash } from "node:crypto";
import { isDeepStrictEqual } from "node:util";
import { accepted, event, rejected } from "../../../dsl/index.ts";
import { allNodes, changedBody } from "../../../dsl/projection/script.ts";
import type { Script, ScriptNode } from "../../../dsl/projection/script.ts";
import type { Protocol } from "../../../dsl/application/protocol.ts";
import type { Participants } from "../../../dsl/model/role.ts";
import { getOrMake } from "../../../runtime/get-or-make.ts";
import type { Notice } from "../../../runtime/index.ts";
import { Chance } from "../../../runtime/simulator/world/chance.ts";
import { isPlainObject } from "../../../runtime/value/plain.ts";
import { Said } from "../../runtime/scripts.ts";
import { players, scriptsOf } from "../play.ts";
import { Amount, sharedValue, stateOf } from "./shared-values.ts";
import type { Facts, Global } from "../steps.ts";
import { STAMP, pick, randomSchema } from "./schemas.ts";
import type { RandomSchema, Sample } from "./schemas.ts";

export type AnyProtocol = Protocol<unknown, Participants, unknown, unknown>;

/** One run of a device's application. */
export interface Process {
  readonly id: string;
  /** Its shared computations give other values, as with another version of a library. */
  readonly drifts: boolean;
  /** A point at which it may crash. Returns whether it is still running. */
  readonly tick: () => boolean;
}

interface Call {
  readonly key: string;
  /** The facts that it was given. */
  readonly basis: string;
  /** The values of steps at everyone among them. */
  readonly shared?: Readonly<Record<string, string>>;
  readonly output: unknown;
}

/** Keeps loops short. */
export const MOST_TURNS = 6;

/** Shows key order, and tells numbers, bigints and strings apart. */
export function textOf(value: unknown): string {
  return JSON.stringify([value], (_, each: unknown) =>
    typeof each === "bigint" ? { bigint: `${each}` } : stateOf(each),
  );
}

export class Program {
  readonly faults: string[] = [];
  readonly params: unknown;
  readonly #global: Global;
  readonly #scripts: Readonly<Record<string, Script>>;
  readonly #sharedLabels: ReadonlySet<string>;
  readonly #chance: Chance;
  readonly #schemas: readonly RandomSchema[];
  readonly #steps = new Map<string, RandomSchema & { readonly once: boolean }>();
  /** By the id in their answers. */
  readonly #calls: Call[] = [];
  /** The key of the latest call, by device and step. */
  readonly #latest = new Map<string, string>();
  /** The defaults that the first device read in each answer. */
  readonly #readings = new Map<Call, string>();
  readonly #finished = new Set<string | undefined>();
  /** The calls whose answers are on a ledger, by key. */
  readonly #sent = new Map<string, Call>();

  constructor(global: Global, seed: number) {
    [this.#global, this.#scripts, this.#chance] = [
      global,
      scriptsOf(global),
      new Chance(seed, "program"),
    ];
    const nodes = Object.values(this.#scripts).flatMap(({ steps }) => allNodes(steps));
    this.#sharedLabels = new Set(
      nodes.flatMap((node) => (node.instruction === "Compute" && node.given ? node.label : [])),
    );
    this.#schemas = Array.from({ length: 3 }, () => randomSchema(this.#chance));
    this.params = this.#draw("params", { key: "", basis: "" }).input;
  }

  /** Sessions are opened under v1, so any other version's action is a fault. */
  protocol(process: Process, digest: "v1" | "v2"): AnyProtocol {
    const { name, roles } = this.#global;
    const params = this.#step("params").schema;
    const scripts = Object.values(this.#scripts).map((script) => [
      script.role,
      { ...this.#script(script, process, digest), params },
    ]);
    return { name, roles, digest, params, scripts: Object.fromEntries(scripts) };
  }

  observe(notice: Notice): void {
    const { device, step } = notice;
    if (notice.kind === "blamed")
      this.faults.push(`blame: ${device} blames ${notice.blame.device}: ${notice.blame.reason}`);
    if (notice.kind === "computed") this.#finished.add(this.#latest.get(`${device} ${step}`));
  }

  /** Calls that a crash interrupted never finish. */
  noteCrash(device: string): void {
    for (const place of this.#latest.keys())
      if (place.startsWith(device)) this.#latest.delete(place);
  }

  noteSent(payload: unknown): void {
    const call = this.#callOf(payload);
    if (call !== undefined) this.#sent.set(call.key, call);
  }

  /** Each payload and answer within `value` must be what the model says. */
  checkValues(value: unknown): void {
    if (typeof value !== "object" || value === null) return;
    const call = this.#callOf(value);
    if (call === undefined) for (const each of Object.values(value)) this.checkValues(each);
    else if (!isDeepStrictEqual(unstamped(value), call.output))
      this.faults.push(`value: ${textOf(value)} instead of ${textOf(call.output)}`);
    else if (getOrMake(this.#readings, call, () => stampsOf(value)) !== stampsOf(value))
      this.faults.push(`default: devices read different defaults in ${textOf(value)}`);
  }

  #callOf(value: unknown): Call | undefined {
    return this.#calls[Number((value as Facts | undefined)?.["id"])];
  }

  #step(label: string): RandomSchema & { readonly once: boolean } {
    return getOrMake(this.#steps, label, () => ({
      ...pick(this.#chance, this.#schemas),
      once: this.#chance.happens(0.3),
    }));
  }

  #draw(label: string, call: Omit<Call, "output">): Sample {
    const sample = this.#step(label).sample(this.#chance, this.#calls.length);
    this.#calls.push({ ...call, output: structuredClone(sample.output) });
    return sample;
  }

  #script(script: Script, process: Process, digest: string): Script {
    const steps = changedBody(script.steps, (body) =>
      body.map((node) => this.#node(node, process, digest)),
    );
    const recursions = (script.recursions ?? []).map((each) =>
      each.atMost === undefined ? each : { ...each, atMost: MOST_TURNS },
    );
    return { ...script, digest, format: 2, steps, recursions };
  }

  #node(original: ScriptNode, process: Process, digest: string): ScriptNode {
    const { label = "" } = original;
    const { schema, once } = this.#step(label);
    const own = (context: Facts): Sample => {
      if (digest !== "v1") this.faults.push(`version: ${process.id} ran ${label} of ${digest}`);
      return this.#act(label, context, process);
    };
    const shared = (context: Facts): number => {
      const facts = factsIn(context, /^(?:A\d|params)/);
      this.checkValues(facts);
      return createHash("sha256")
        .update(textOf([label, digest, facts]))
        .digest()
        .readUInt32BE();
    };
    const accept = (payload: Facts, context: Facts) => {
      const basis = this.#callOf(payload)?.shared ?? {};
      // The author's values are known by this side channel, as if its payload quoted them.
      const isSame = Object.entries(basis).every(
        ([name, text]) => !(name in context) || textOf(context[name]) === text,
      );
      return isSame ? accepted : rejected("OtherValue", "the author holds another value");
    };
    const isSaid = "event" in original && original.event === Said;
    const node = {
      ...original,
      ...(isSaid && { event: event("Said", schema, "device") }),
      ...(isSaid && "within" in original && !("pins" in original) && { accept }),
      ...("only" in original && { only: (context: Facts) => players.f[shared(context) % 2] }),
      ...("toOnly" in original && {
        toOnly: (context: Facts) => players.f[(shared(context) >>> 1) % 2],
      }),
    } as ScriptNode;
    switch (node.instruction) {
      case "WriteToLedger":
        return isSaid
          ? { ...node, ...(once && { once }), payload: (context: Facts) => own(context).input }
          : node;
      case "Compute":
        if (node.given !== undefined)
          return {
            ...node,
            action: (context: Facts) => sharedValue(shared(context), process.drifts),
          };
        return {
          ...node,
          ...(once && { once }),
          action: async (context: Facts) => own(context).output,
        };
      case "Branch": {
        if (node.decide === undefined) return node;
        const names = Object.keys(node.branches);
        if (node.given === undefined) return { ...node, decide: () => pick(this.#chance, names) };
        return { ...node, decide: (context: Facts) => names[shared(context) % names.length] ?? "" };
      }
      case "RunSubProtocol":
        return { ...node, script: this.#script(node.script, process, digest) };
      default:
        return node;
    }
  }

  #act(label: string, context: Facts, { id, tick }: Process): Sample {
    const facts = factsIn(context, /^(?:[AP]\d|params|last)/);
    const [key, basis] = [`${id} ${label} ${String(context["idempotencyKey"])}`, textOf(facts)];
    if (tick()) {
      this.checkValues(facts);
      const sent = this.#sent.get(key)?.basis ?? basis;
      if (sent !== basis)
        this.faults.push(
          `replay: ${id} sent ${label} knowing ${sent}, and continues with ${basis}`,
        );
      if (this.#step(label).once && this.#finished.has(key))
        this.faults.push(`once: ${id} ran ${label} again`);
      this.#latest.set(`${id} ${label}`, key);
    }
    const shared = Object.entries(facts).filter(([name]) => this.#sharedLabels.has(name));
    // A role may cache in its own copy.
    for (const [, value] of shared) if (value instanceof Amount) value.cache = id;
    const texts = Object.fromEntries(shared.map(([name, value]) => [name, textOf(value)]));
    return this.#draw(label, { key, basis, shared: texts });
  }
}

function factsIn(context: Facts, names: RegExp): Facts {
  const known = Object.keys(context).filter((name) => names.test(name));
  return Object.fromEntries(known.sort().map((name) => [name, context[name]]));
}

/** The value with each drawn default set to 0, as in the model. */
function unstamped(value: unknown): unknown {
  if (Array.isArray(value)) return value.map(unstamped);
  if (!isPlainObject(value)) return value;
  return Object.fromEntries(
    Object.entries(value).map(([key, each]) => [key, key === STAMP ? 0 : unstamped(each)]),
  );
}

function stampsOf(value: unknown): string {
  return String(
    textOf(value)
      .match(new RegExp(`"${STAMP}":\\d+`, "g"))
      ?.toSorted(),
  );
}
