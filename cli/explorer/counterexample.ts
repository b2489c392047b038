/**
 * Encodes a counterexample of `aura verify` as a *replay code*, one word for
 * `aura explore --replay`, and converts it to a run for the explorer. A run has a *lane* (column)
 * per device and a *moment* (row) per action.
 */
import { deflateRawSync, inflateRawSync } from "node:zlib";
import * as v from "valibot";
import { ProtocolError } from "../../dsl/index.ts";
import { present } from "../../dsl/support/defined-fields.ts";
import { actKinds } from "../../runtime/verify/move-runner.ts";
import type { TraceStep } from "../../runtime/verify/trace.ts";
import { inferredWaits } from "./inferred-waits.ts";
import type { Arrow, Explored, Lane, Moment, ShownRun } from "./model.ts";

/** The schema of one step of a trace. */
const stepShape: v.GenericSchema<unknown, TraceStep> = v.strictObject({
  device: v.string(),
  kind: v.picklist(actKinds),
  label: v.string(),
  from: v.array(v.string()),
  text: v.string(),
});

const counterexampleShape = v.strictObject({
  protocol: v.string(),
  /** The number of devices in each role family. */
  devices: v.record(v.string(), v.pipe(v.number(), v.maxValue(100))),
  broken: v.string(),
  steps: v.pipe(v.array(stepShape), v.readonly()),
});

/** A violated property, and the trace that violates it. */
export type EncodedCounterexample = v.InferOutput<typeof counterexampleShape>;

/** Distinguishes a counterexample's replay code from that of an `aura simulate` scenario. */
const codePrefix = "told.";

export function encodeCounterexample(counterexample: EncodedCounterexample): string {
  return (
    codePrefix +
    deflateRawSync(JSON.stringify(v.parse(counterexampleShape, counterexample))).toString(
      "base64url",
    )
  );
}

export function isCounterexampleCode(word: string): boolean {
  return word.startsWith(codePrefix);
}

/**
 * Decodes a counterexample from its replay code.
 * @throws ProtocolError `InvalidInput` if {@link encodeCounterexample} did not produce the code
 */
export function decodeCounterexample(word: string): EncodedCounterexample {
  try {
    const bytes = Buffer.from(word.slice(codePrefix.length), "base64url");
    return v.parse(counterexampleShape, JSON.parse(inflateRawSync(bytes).toString()));
  } catch (cause) {
    throw new ProtocolError({
      code: "InvalidInput",
      what: "--replay: the replay code is invalid or incomplete",
      todo: "Copy the whole code that aura verify printed",
      cause,
    });
  }
}

const momentKinds: Readonly<Record<TraceStep["kind"], Moment["kind"]>> = {
  writes: "wrote",
  reads: "heard",
  does: "did",
  aborts: "aborted",
  crashes: "fault",
  returns: "returned",
};

/**
 * Converts the model checker's names for steps in calls (`Stay/Dispute`, possibly with an iteration
 * or member before the slash) to the explorer's (`Stay.Dispute`).
 */
function withCallPaths(text: string): string {
  return text.replaceAll(/(?<=[A-Z]\w*)(?:[.#][^/]*)?\//g, ".");
}

/**
 * Converts the model checker's trace to a run, with an arrow from each send to the steps that read
 * it.
 */
export function runOfCounterexample(
  { devices, broken, steps }: EncodedCounterexample,
  shown: Pick<Explored, "roles" | "steps">,
): ShownRun {
  // Give every device a lane, even one without steps: it may be the device that waits forever.
  const lanes = shown.roles.flatMap(({ name: role, isFamily }): Lane[] =>
    isFamily
      ? Array.from({ length: devices[role] ?? 0 }, (_, at) => ({
          device: `${role} ${at + 1}`,
          role,
        }))
      : [{ device: role, role }],
  );
  /** The indexes of the moments for each device, kind and label, one per iteration. */
  const momentsByAction = new Map<string, readonly number[]>();
  const arrows: Arrow[] = [];
  const moments = steps.map(({ device, kind, label, from: authors, text, winner }, at): Moment => {
    const known = lanes.findIndex((lane) => lane.device === device);
    const lane = known < 0 ? lanes.push({ device, role: device }) - 1 : known;
    const step = withCallPaths(label);
    const moment = { lane, kind: momentKinds[kind], step, text: withCallPaths(text), more: "" };
    const key = `${device} ${kind} ${label}`;
    const before = momentsByAction.get(key) ?? [];
    momentsByAction.set(key, [...before, at]);
    const turn = before.length;
    if (kind === "writes") return { ...moment, slot: { label, turn }, ...present({ winner }) };
    for (const author of authors) {
      const writes = momentsByAction.get(`${author} writes ${label}`);
      // Match a device's nth read to the author's nth send, or to its latest if there are fewer.
      const from = writes?.[turn] ?? writes?.at(-1);
      if (from !== undefined) arrows.push({ from, to: at });
    }
    return moment;
  });
  const title = "shortest counterexample found by aura verify";
  const waits = inferredWaits({ lanes, moments }, shown.steps);
  return { title, lanes, moments, arrows, waits, broken: [`Property violated: ${broken}`] };
}
