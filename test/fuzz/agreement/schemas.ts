/** Random schemas in Zod, Valibot and ArkType, each with a model of what parsing an input once must give. */
import { type as ark } from "arktype";
import type { Type } from "arktype";
import * as v from "valibot";
import { z } from "zod";
import type { PayloadSchema } from "../../../dsl/model/event.ts";
import type { Chance } from "../../../runtime/simulator/world/chance.ts";

export interface Sample {
  readonly input: unknown;
  readonly output: unknown;
}

interface Shape {
  readonly zod: () => z.ZodType;
  readonly valibot: () => v.GenericSchema;
  readonly ark: () => Type;
  readonly sample: (chance: Chance) => Sample;
}

export function pick<T>(chance: Chance, options: readonly T[]): T {
  return options[chance.below(options.length)] as T;
}

function leaf<T>(
  zod: z.ZodType,
  valibot: v.GenericSchema,
  arkType: Type,
  inputs: readonly T[],
  parse = (input: T): unknown => input,
): Shape {
  const sample = (chance: Chance): Sample => {
    const input = pick(chance, inputs);
    return { input, output: parse(input) };
  };
  return { zod: () => zod, valibot: () => valibot, ark: () => arkType, sample };
}

function fromNumber(parse: (input: number) => unknown): Shape {
  const valibot = v.pipe(v.number(), v.transform(parse));
  return leaf(
    z.number().transform(parse),
    valibot,
    ark("number").pipe(parse),
    [0, 5, -7, 2.5],
    parse,
  );
}

const leaves: readonly Shape[] = [
  leaf(z.number(), v.number(), ark("number"), [0, -1, 24, 2 ** 53 - 1]),
  leaf(z.number(), v.number(), ark("number"), [1.5, 0.1 + 0.2, 2 ** 53, -1e300, 5e-324]),
  leaf(z.string(), v.string(), ark("string"), [
    "",
    "tea",
    "é",
    "e\u0301",
    "😀\r\n\0",
    "\uFEFFa",
    "5n",
  ]),
  leaf(z.bigint(), v.bigint(), ark("bigint"), [0n, 5n, -1n, 2n ** 64n, -(10n ** 40n)]),
  leaf(z.date(), v.date(), ark("Date"), [new Date(0), new Date(-1), new Date(8.64e15)]),
  leaf(z.unknown(), v.unknown(), ark("unknown"), [
    null,
    true,
    Uint8Array.of(0, 255),
    [[]],
    { b: 1, a: 2 },
  ]),
  fromNumber((n) => n * 100),
  fromNumber(Math.floor),
  fromNumber((n) => new Date(n)),
  fromNumber((n) => ({ zebra: n, ant: [n] })),
];

let draws = 0;

/** Stands for a clock or a random id: each call gives a number that no model predicts. */
const nextStamp = (): number => (draws += 1);

/** The field of {@link stamped} outputs. */
export const STAMP = "stamp";

/** Defaults that a transform renames, follows or precedes. */
const stamped: readonly Shape[] = [
  z.object({ at: z.number().default(nextStamp) }),
  z.object({ at: z.number().catch(nextStamp) }),
  z.object({ at: z.string().transform(Number).default(nextStamp) }),
  z.object({ at: z.number().transform(Math.abs).prefault(nextStamp) }),
].map((zod, index) => {
  const rename = ({ at }: { readonly at: number }) => ({ [STAMP]: at });
  const at =
    index % 2 === 0 ? v.optional(v.number(), nextStamp) : v.fallback(v.number(), nextStamp);
  return leaf(
    zod.transform(rename),
    v.pipe(v.object({ at }), v.transform(rename)),
    ark({ at: "number = 0" }).pipe(rename),
    [{}],
    () => ({ [STAMP]: 0 }),
  );
});

function list(item: Shape): Shape {
  return {
    zod: () => z.array(item.zod()),
    valibot: () => v.array(item.valibot()),
    ark: () => item.ark().array(),
    sample: (chance) => {
      const items = Array.from({ length: chance.below(3) }, () => item.sample(chance));
      return { input: items.map(({ input }) => input), output: items.map(({ output }) => output) };
    },
  };
}

const keys = ["coffee", "tea", "10", "9", "", "é", "$date", "$"];

function table(item: Shape): Shape {
  return {
    zod: () => z.record(z.string(), item.zod()),
    valibot: () => v.record(v.string(), item.valibot()),
    ark: () => ark({ "[string]": item.ark() }),
    sample: (chance) => {
      const items = Array.from(
        { length: chance.below(4) },
        () => [pick(chance, keys), item.sample(chance)] as const,
      );
      const side = (name: keyof Sample) =>
        Object.fromEntries(items.map(([key, each]) => [key, each[name]]));
      return { input: side("input"), output: side("output") };
    },
  };
}

/** The value of a field that every schema strips. */
export const STRIPPED = "not for the ledger";

/** An object with a required, an optional, a defaulted and an undeclared field. */
function struct(required: Shape, optional: Shape): Shape {
  return {
    zod: () =>
      z.object({
        value: required.zod(),
        maybe: optional.zod().optional(),
        id: z.number().default(-1),
      }),
    valibot: () =>
      v.object({
        value: required.valibot(),
        maybe: v.optional(optional.valibot()),
        id: v.optional(v.number(), -1),
      }),
    ark: () =>
      ark({ "+": "delete", value: required.ark(), "maybe?": optional.ark(), id: "number = -1" }),
    sample: (chance) => {
      const { input, output } = required.sample(chance);
      const maybe = chance.happens(0.5) ? optional.sample(chance) : undefined;
      return {
        input: { value: input, ...(maybe && { maybe: maybe.input }), extra: STRIPPED },
        output: { value: output, ...(maybe && { maybe: maybe.output }), id: -1 },
      };
    },
  };
}

function randomShape(chance: Chance, depth: number): Shape {
  if (depth === 0 || chance.happens(0.5))
    return pick(chance, chance.happens(0.2) ? stamped : leaves);
  return pick(chance, [struct, list, table])(randomShape(chance, depth - 1), pick(chance, leaves));
}

export interface RandomSchema {
  readonly schema: PayloadSchema<unknown>;
  /** A value that carries `id`, by which it is recognised wherever it turns up. */
  readonly sample: (chance: Chance, id: number) => Sample;
}

export function randomSchema(chance: Chance): RandomSchema {
  const shape = struct(randomShape(chance, 2), randomShape(chance, 1));
  return {
    // ArkType takes much longer to build a schema.
    schema: chance.happens(0.1) ? shape.ark() : pick(chance, [shape.zod, shape.valibot])(),
    sample: (draw, id) => {
      const { input, output } = shape.sample(draw);
      return { input: { ...(input as object), id }, output: { ...(output as object), id } };
    },
  };
}
