/** The run that a counterexample of `aura verify` tells of, sentence by sentence; and such a run as one word. */
import { deflateRawSync, inflateRawSync } from "node:zlib";
import * as v from "valibot";
import { ProtocolError } from "../../dsl/index.ts";
import { inferredWaits } from "./inferred-waits.ts";
import type { Arrow, Explored, Lane, Moment, ShownRun } from "./model.ts";

const toldShape = v.strictObject({
  protocol: v.string(),
  /** How many play each family. */
  devices: v.record(v.string(), v.pipe(v.number(), v.maxValue(100))),
  broken: v.string(),
  steps: v.array(v.string()),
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
      what: "--replay: this is no run, or not all of it",
      todo: "Copy the whole word that aura verify printed",
      cause,
    });
  }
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
  const moments = steps.map((sentence, at): Moment => {
    const [, device = "", text = ""] = /^(\S+(?: \d+)?) (.*)$/.exec(sentence) ?? [];
    const role = device.replace(/ \d+$/, "");
    const known = lanes.findIndex((lane) => lane.device === device);
    const lane = known < 0 ? lanes.push({ device, role }) - 1 : known;
    const [, verb, label = "", authors = ""] =
      /^(writes|goes on with) ([^\s,]+)(?: of (.*))?/.exec(text) ?? [];
    // In a nested choreography, a label begins with that of the step that runs it.
    const [step = ""] = /\b[A-Z]\w*/.exec(text) ?? [];
    const moment = { lane, step, text, more: "" };
    if (verb === undefined) return { ...moment, kind: kindOf(text) };
    const before = done.get(`${device} ${verb} ${label}`) ?? [];
    done.set(`${device} ${verb} ${label}`, [...before, at]);
    const turn = before.length;
    if (verb === "writes") return { ...moment, kind: "wrote", slot: { label, turn } };
    for (const author of authors.split(", ")) {
      const writes = done.get(`${author} writes ${label}`);
      const from = writes?.[turn] ?? writes?.at(-1);
      if (from !== undefined) arrows.push({ from, to: at });
    }
    return { ...moment, kind: "heard" };
  });
  const title = "the shortest run that goes wrong, found by aura verify";
  const waits = inferredWaits({ lanes, moments }, shown.steps);
  return { title, lanes, moments, arrows, waits, broken: [`It does not hold that ${broken}`] };
}

function kindOf(text: string): Moment["kind"] {
  if (text.startsWith("crash")) return "fault";
  if (/gave up|too long|vetoes|is over/.test(text)) return "gave up";
  return "did";
}
