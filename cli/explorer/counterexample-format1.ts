/**
 * Parses the steps in replay codes printed by version 0.1.0, which are English sentences. The
 * wording matched here must not change.
 */
import type { TraceStep } from "../../runtime/verify/trace.ts";

export function stepOfFormat1(sentence: string): TraceStep {
  const [, device = "", text = ""] = /^(\S+(?: \d+)?) (.*)$/.exec(sentence) ?? [];
  const [, label = "", authors] = /\b([A-Z][^\s,]*)(?: of (.*))?/.exec(text) ?? [];
  return { device, kind: kindOf(text), label, from: authors?.split(", ") ?? [], text };
}

function kindOf(text: string): TraceStep["kind"] {
  if (text.startsWith("writes")) return "writes";
  if (text.startsWith("goes on with")) return "reads";
  if (text.startsWith("crashes")) return "crashes";
  if (text === "gives up") return "aborts";
  return text === "is done" ? "returns" : "does";
}
