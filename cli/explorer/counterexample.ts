/** A counterexample of `aura verify`: its replay code, and the run that the explorer shows for it. */
import { deflateRawSync, inflateRawSync } from "node:zlib";
import * as v from "valibot";
import { ProtocolError } from "../../dsl/index.ts";
import { present } from "../../dsl/support/defined-fields.ts";
import { actKinds } from "../../runtime/verify/stride.ts";
import type { TraceStep } from "../../runtime/verify/trace.ts";
import { inferredWaits } from "./inferred-waits.ts";
import type { Arrow, Explored, Lane, Moment, ShownRun } from "./model.ts";
import { stepOfFormat1 } from "./counterexample-format1.ts";

const stepShape: v.GenericSchema<unknown, TraceStep> = v.union([
  v.strictObject({
    device: v.string(),
    kind: v.picklist(actKinds),
    label: v.string(),
    from: v.array(v.string()),
    text: v.string(),
  }),
  v.pipe(v.string(), v.transform(stepOfFormat1)),
]);

const toldShape = v.strictObject({
  protocol: v.string(),
  /** How many play each family. */
  devices: v.record(v.string(), v.pipe(v.number(), v.maxValue(100))),
  broken: v.string(),
  steps: v.pipe(v.array(stepShape), v.readonly()),
});

/** What does not hold, and the steps that show it. */
export type Told = v.InferOutput<typeof toldShape>;

const mark = "told.";

export function wordOfTold(told: Told): string {
  return mark + deflateRawSync(JSON.stringify(v.parse(toldShape, told))).toString("base64url");
}

export function isToldWord(word: string): boolean {
  return word.startsWith(mark);
}

/** @throws ProtocolError `InvalidInput` for a word that {@link wordOfTold} did not make */
export function toldOfWord(word: string): Told {
  try {
    const bytes = Buffer.from(word.slice(mark.length), "base64url");
    return v.parse(toldShape, JSON.parse(inflateRawSync(bytes).toString()));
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
  aborts: "gave up",
  crashes: "fault",
  returns: "returned",
};

/** The model checker names a step inside a call like `Stay/Dispute`, with an iteration or a member before the slash. */
function withCallPaths(text: string): string {
  return text.replaceAll(/(?<=[A-Z]\w*)(?:[.#][^/]*)?\//g, ".");
}

export function runOfTold(
  { devices, broken, steps }: Told,
  shown: Pick<Explored, "roles" | "steps">,
): ShownRun {
  // Also those that do nothing: they may be the ones that wait for ever.
  const lanes = shown.roles.flatMap(({ name: role, isFamily }): Lane[] =>
    isFamily
      ? Array.from({ length: devices[role] ?? 0 }, (_, at) => ({
          device: `${role} ${at + 1}`,
          role,
        }))
      : [{ device: role, role }],
  );
  /** The moments in which a device did the same, turn by turn. */
  const done = new Map<string, readonly number[]>();
  const arrows: Arrow[] = [];
  const moments = steps.map(({ device, kind, label, from: authors, text, winner }, at): Moment => {
    const known = lanes.findIndex((lane) => lane.device === device);
    const lane = known < 0 ? lanes.push({ device, role: device }) - 1 : known;
    const step = withCallPaths(label);
    const moment = { lane, kind: momentKinds[kind], step, text: withCallPaths(text), more: "" };
    const key = `${device} ${kind} ${label}`;
    const before = done.get(key) ?? [];
    done.set(key, [...before, at]);
    const turn = before.length;
    if (kind === "writes") return { ...moment, slot: { label, turn }, ...present({ winner }) };
    for (const author of authors) {
      const writes = done.get(`${author} writes ${label}`);
      const from = writes?.[turn] ?? writes?.at(-1);
      if (from !== undefined) arrows.push({ from, to: at });
    }
    return moment;
  });
  const title = "shortest counterexample found by aura verify";
  const waits = inferredWaits({ lanes, moments }, shown.steps);
  return { title, lanes, moments, arrows, waits, broken: [`Property violated: ${broken}`] };
}
