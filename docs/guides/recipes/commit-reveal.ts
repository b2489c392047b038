/**
 * Commit and reveal for any schema. Each member publishes a hash of its value before anyone reveals one, so nobody
 * can adapt a bid to the others. `commitReveal` is a fragment. `inputs` gives each instance the value to commit to.
 * Install `@noble/hashes` for it.
 *
 * `accept` gets the schema's output, so the commitment hashes that, with sorted keys. The output must be plain data.
 * `Opening` writes the defaults into the value first, so that a random or clock default is drawn only once. Such a
 * default must reach the output unchanged and under its own name; otherwise give that field a value.
 */
import { sha256 } from "@noble/hashes/sha2.js";
import { bytesToHex, utf8ToBytes } from "@noble/hashes/utils.js";
import { accepted, choreography, many, rejected, type } from "aura-choreography/dsl";
import * as z from "zod";

/** The same text for equal data, whatever the order of its keys. */
export function canonical(value: unknown): string {
  if (typeof value === "bigint") return `${value}n`;
  if (typeof value !== "object" || value === null || value instanceof Date)
    return JSON.stringify(value);
  if (Symbol.iterator in value)
    return `[${[...(value as Iterable<unknown>)].map(canonical).join()}]`;
  const fields = Object.entries(value).filter(([, field]) => field !== undefined);
  return `{${fields.map(canonical).sort().join()}}`;
}

export const hash = (...parts: unknown[]) => bytesToHex(sha256(utf8ToBytes(canonical(parts))));

/** `input`, with the parts that only `output` has. */
export function filled(input: unknown, output: unknown): unknown {
  if (input === undefined) return output;
  const part = (key: PropertyKey) =>
    filled(Reflect.get(Object(input), key), Reflect.get(Object(output), key));
  if (Array.isArray(input)) return input.map((_, at) => part(at));
  if (input?.constructor !== Object || output?.constructor !== Object) return input;
  return Object.fromEntries(Object.keys({ ...input, ...output }).map((key) => [key, part(key)]));
}

export async function withDefaults<T>(schema: z.ZodType<T, T>, value: T): Promise<T> {
  const output = await schema.parseAsync(value);
  const input = filled(value, output) as T;
  if (canonical((await schema.safeParseAsync(input)).data) === canonical(output)) return input;
  throw new Error("The schema transforms a default: give that field a value");
}

export const commitReveal = <T>(schema: z.ZodType<T, T>) =>
  choreography("commit-reveal", {
    roles: { member: many },
    session: "Opening . Commit* . Reveal*",
    device: type<{ value: T }>(),
    rerun: false,
    within: "1m",
  })
    .local("Opening", {
      at: "member",
      action: async ({ entropy, device }) => ({
        salt: bytesToHex(entropy("salt")(16)),
        value: await withDefaults(schema, device.value),
      }),
    })
    .collect("Commit", {
      by: "member",
      schema: z.string(),
      payload: async ({ self, Opening }) =>
        hash(self, Opening.salt, await schema.parseAsync(Opening.value)),
      atLeast: "all",
    })
    .collect("Reveal", {
      by: "member",
      schema: z.object({ salt: z.string(), value: schema }),
      payload: ({ Opening }) => Opening,
      accept: ({ salt, value }, { author, earlier }) =>
        earlier("Commit") === hash(author, salt, value)
          ? accepted
          : rejected("Mismatch", "not the committed value"),
      atLeast: "all",
    })
    .returns("Reveal");

export const bids = commitReveal(z.int());
export const votes = commitReveal(z.boolean());

export const sale = choreography("sale", { roles: { buyer: many }, session: "Bids . Votes" })
  .call("Bids", {
    choreography: bids,
    roles: { member: "buyer" },
    params: () => ({}),
    inputs: { buyer: "passed" },
  })
  .call("Votes", {
    choreography: votes,
    roles: { member: "buyer" },
    params: () => ({}),
    inputs: { buyer: ({ Bids }) => ({ value: Bids.some(({ payload }) => payload.value >= 100) }) },
  })
  .returns("Votes");
