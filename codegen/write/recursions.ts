/**
 * Prints two fields of a script. `recursions` tells a role how to count the iterations of each
 * loop. `streams` tells it when a loop continues in a new session (a segment), so that
 * old events can be forgotten.
 */
import type { AmountCode } from "../../dsl/model/global.ts";
import type { Recursion, Stream } from "../../dsl/projection/script.ts";
import { namedImport } from "../read/contract.ts";
import type { ImportedName, SourceCode } from "../read/source.ts";
import { flatFields } from "./instructions.ts";
import { printValue } from "./layout.ts";
import type { WrittenItem } from "./layout.ts";

type WrittenRecursion = Recursion<AmountCode<SourceCode>>;

const BOUNDED_LOOP = "boundedLoop";
/** The width of the indentation and the call around a bounded loop's fields. */
const ENCLOSING_WIDTH = 20;

export function writeRecursions(recursions: readonly WrittenRecursion[]): {
  readonly items: readonly WrittenItem[];
} {
  return {
    items: recursions.map((recursion) => ({
      comment: `${recursion.label}: ${describeIterations(recursion)}.`,
      value: { fields: flatFields(recursion) },
    })),
  };
}

export function writeStreams(streams: readonly Stream[]): {
  readonly items: readonly WrittenItem[];
} {
  return {
    items: streams.map(({ isBounded, ...stream }) => {
      const value = { fields: flatFields(stream) };
      return {
        comment: `${stream.loop}: continue in a new session after every ${stream.length} iterations.`,
        value: isBounded ? `${BOUNDED_LOOP}(${printValue(value, "", ENCLOSING_WIDTH)})` : value,
      };
    }),
  };
}

/** Returns the names that the printed `streams` need to import. */
export function namesInStreams(
  streams: readonly Stream[],
  languageModule: string,
): readonly ImportedName[] {
  return streams.some(({ isBounded }) => isBounded)
    ? [namedImport(BOUNDED_LOOP, languageModule)]
    : [];
}

function describeIterations({ atMost, begins, ends }: WrittenRecursion): string {
  if (atMost === undefined) return "this role cannot count the iterations, because it misses some";
  return `a new iteration starts when ${begins.join(" or ")} follows ${ends.join(" or ")}`;
}
