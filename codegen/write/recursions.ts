/**
 * Prints two fields of a script. `recursions` tells a role how to count the iterations of each
 * loop. `streams` tells it when an unbounded loop continues in a new session (a segment), so that
 * old events can be forgotten.
 */
import type { AmountCode } from "../../dsl/model/global.ts";
import type { Recursion, Stream } from "../../dsl/projection/script.ts";
import type { SourceCode } from "../read/source.ts";
import { flatFields } from "./instructions.ts";
import type { WrittenItem } from "./layout.ts";

type WrittenRecursion = Recursion<AmountCode<SourceCode>>;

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
    items: streams.map((stream) => ({
      comment: `${stream.loop}: continue in a new session after every ${stream.length} iterations.`,
      value: { fields: flatFields(stream) },
    })),
  };
}

function describeIterations({ atMost, begins, ends }: WrittenRecursion): string {
  if (atMost === undefined) return "this role cannot count the iterations, because it misses some";
  return `a new iteration starts when ${begins.join(" or ")} follows ${ends.join(" or ")}`;
}
