/** Random schemas with secrets, in sealed and unsealed steps, with a restart. A secret arrives as a box or is refused. */
import { inspect } from "node:util";
import { expect, it } from "vitest";
import { z } from "zod";
import { event } from "../../dsl/model/event.ts";
import { list, nullable, record, secret, table, text } from "../../runtime/schema.ts";
import type { Schema } from "../../runtime/schema.ts";
import { Chance } from "../../runtime/simulator/world/chance.ts";
import { canonicalText } from "../../runtime/value/canonical.ts";
import { conceal } from "../../runtime/value/secret.ts";
import { crash, having, ledgerText, play } from "../runtime/agreement/play.ts";
import { compute, hear, say, sleep } from "../runtime/scripts.ts";
import { seedOfRun, sized } from "../seed.ts";

const MARK = "Swordfish";

/** A schema of whichever library its parent is written in. */
type Either = z.ZodType & Schema<unknown>;

/** A schema, what a sender gives it, and what readers must get. */
interface Sample {
  readonly schema: unknown;
  readonly given: unknown;
  readonly read: unknown;
}

function sample(chance: Chance, isZod: boolean, depth: number, isHidden: boolean): Sample {
  const kind =
    depth === 0
      ? "text"
      : ["secret", "secret", "record", "list", "table", "nullable", "wrapped"][chance.below(7)];
  if (kind === "text") {
    const given = `${isHidden ? MARK : "public"}${chance.below(100)}`;
    return { schema: isZod ? z.string() : text(), given, read: given };
  }
  // Libraries mix only at a secret.
  const inner = () =>
    sample(
      chance,
      kind === "secret" ? chance.happens(0.5) : isZod,
      depth - 1,
      isHidden || kind === "secret",
    );
  const { schema: part, given, read } = inner();
  const schema = part as Either;
  switch (kind) {
    case "secret":
      return {
        schema: secret(schema),
        given: chance.happens(0.5) ? conceal(given) : given,
        read: conceal(read),
      };
    case "record": {
      const other = inner();
      const fields = { a: schema, b: other.schema as Either };
      return {
        schema: isZod ? z.object(fields) : record(fields),
        given: { a: given, b: other.given },
        read: { a: read, b: other.read },
      };
    }
    case "list":
      return {
        schema: isZod ? z.array(schema) : list(schema),
        given: [given, given],
        read: [read, read],
      };
    case "table":
      return {
        schema: isZod ? z.record(z.string(), schema) : table(schema),
        given: { k: given },
        read: { k: read },
      };
    case "nullable":
      return { schema: isZod ? z.nullable(schema) : nullable(schema), given, read };
    default:
      if (!isZod) return { schema, given, read };
      return {
        schema: z.object({ in: schema }).transform((parsed) => ({ out: parsed.in })),
        given: { in: given, stripped: MARK },
        read: { out: read },
      };
  }
}

const seed = seedOfRun();

it("a secret never reaches the ledger or an error", { timeout: 1e8 }, async () => {
  const ends = { delivered: 0, refused: 0 };
  for (let run = 0; run < sized(40, 2000); run += 1) {
    const chance = new Chance(seed + run, "secrets");
    const { schema, given, read } = sample(
      chance,
      chance.happens(0.5),
      chance.between(1, 4),
      false,
    );
    const [isSealed, typed] = [
      chance.happens(0.6),
      { event: event("Said", schema as Either, "device") },
    ];
    const seen: string[] = [];
    const rest = [
      compute("Kept", ({ Tell }: { Tell: unknown }) => [Tell]),
      sleep("Rest", 4),
      compute("Look", ({ Kept }: { Kept: unknown[] }) => seen.push(canonicalText(Kept[0])) > 0),
    ];
    const a = [
      having(
        say("Tell", () => given),
        { ...typed, ...(isSealed && { sealedTo: "b" }) },
      ),
      ...rest,
    ];
    const b = [having(hear("Tell", "a"), { ...typed, ...(isSealed && { sealed: true }) }), ...rest];
    const played = await play(
      { a, b },
      { faults: [crash(chance.happens(0.5) ? "a" : "b", chance.below(4))] },
    );
    const [expected, where] = [canonicalText(read), `run ${run}`];
    const isRefused = !isSealed && expected.includes(MARK);
    expect(
      ledgerText(played) + inspect(played.ends, { depth: null, showHidden: true }),
      where,
    ).not.toContain(MARK);
    expect(played.results["a"], where).toBe(isRefused ? "InvalidInput" : true);
    expect(seen, where).toEqual(isRefused ? [] : [expected, expected]);
    ends[isRefused ? "refused" : "delivered"] += 1;
  }
  expect(Math.min(ends.delivered, ends.refused)).toBeGreaterThan(0);
});
