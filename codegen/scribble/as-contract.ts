/**
 * Turns a choreography that was imported from Scribble into a contract: a choreography without
 * inline functions, whose steps declare schemas and whose roles pass their actions at run time.
 */
import { standardAbort } from "../../dsl/model/contract.ts";
import { allSteps } from "../../dsl/model/global.ts";
import type { Branch, GlobalStep, Send } from "../../dsl/model/global.ts";
import type { SourceCode } from "../read/source.ts";
import type { ImportedChoreography } from "./read-scribble.ts";
import { writeEvent, writeSchemas } from "./write-events.ts";

type Step = GlobalStep<SourceCode>;

/** The parts of the TypeScript file written for an imported protocol, apart from its imports. */
export interface Contents {
  /** The top-level declarations that precede the chain. */
  readonly declarations: readonly string[];
  /** The options of the choreography's header after `session`, as source text. */
  readonly header: readonly string[];
  readonly steps: readonly Step[];
}

/**
 * Returns the file's contents in contract form. Scribble has no timeouts, so every send uses a
 * default of ten minutes from the header.
 */
export function asContract(imported: ImportedChoreography): Contents {
  const { declarations, schemas } = writeSchemas(imported);
  const sends = allSteps(imported.global.steps).filter((step) => step.verb === "send");
  // The events that need an explicit `event(…)`. A step implies its own, unless the event's name
  // differs from the label or is reserved.
  const declared = new Set(
    sends
      .filter(({ label, event }) => event.text !== label || label === standardAbort)
      .map(({ event }) => event.text),
  );
  const convertSend = (step: Send<SourceCode>): Step => {
    const { text: name } = step.event;
    const text = schemas.get(name) ?? "";
    const needsExplicitEvent = declared.has(name);
    // `nothing` is the schema of an empty message. The text "" makes the printer omit `schema`.
    const implied = { key: name, name, text: text === "nothing" ? "" : text, names: [] };
    return {
      ...step,
      event: needsExplicitEvent ? step.event : { ...step.event, implied },
      payload: needsExplicitEvent && text === "nothing" ? step.payload : markAsPassed(step.payload),
      isHeadWithin: true,
    };
  };
  return {
    declarations: [
      ...declarations,
      ...[...declared].map((name) => writeEvent(name, schemas.get(name) ?? "")),
    ],
    header: ['within: "10m"'],
    steps: withoutInlineCode(imported.global.steps, convertSend),
  };
}

/**
 * Returns `steps` with each send mapped through `convertSend`, and each decision marked as passed
 * at run time.
 */
function withoutInlineCode(
  steps: readonly Step[],
  convertSend: (step: Send<SourceCode>) => Step,
): readonly Step[] {
  const inside = (parts: readonly Branch<SourceCode>[]) =>
    parts.map((part) => ({ ...part, steps: withoutInlineCode(part.steps, convertSend) }));
  return steps.map((step) => {
    switch (step.verb) {
      case "send":
        return convertSend(step);
      case "choice":
        return { ...step, decide: markAsPassed(step.decide), branches: inside(step.branches) };
      case "parallel":
        return { ...step, blocks: inside(step.blocks) };
      case "rec":
        return { ...step, steps: withoutInlineCode(step.steps, convertSend) };
      default:
        return step;
    }
  });
}

function markAsPassed(code: SourceCode): SourceCode {
  return { ...code, isPassed: true };
}
