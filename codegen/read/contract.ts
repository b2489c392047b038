/**
 * Synthesizes the source that a contract leaves out. A contract is a choreography without single
 * roles' code: each role passes its actions at run time, so the script gets a placeholder. A step
 * that gives only a `schema` implies an event named after the step, which is declared here too.
 */
import type { CallExpression, Node } from "ts-morph";
import { standardAbort } from "../../dsl/model/contract.ts";
import type { SourceLocation } from "../../dsl/errors/errors.ts";
import { isEventName } from "../../dsl/model/event.ts";
import { allSteps } from "../../dsl/model/global.ts";
import type { AmountCode, GlobalType } from "../../dsl/model/global.ts";
import { argument, labelOf } from "./calls.ts";
import type { Options } from "./calls.ts";
import { moduleExtension } from "./extension.ts";
import { requireSchema } from "./mistaken-values.ts";
import type { Language } from "./modules.ts";
import { generatedFolder, placeOfNode, refuse, withExpression } from "./source.ts";
import type { ImportedName, SourceCode } from "./source.ts";

/** The header's settings that are needed to read a choreography's steps. */
export interface Defaults {
  readonly protocol: string;
  readonly language: Language;
  /** The default timeout of the steps, if the header sets one. */
  readonly within: AmountCode<SourceCode> | undefined;
  readonly sealed: boolean | undefined;
}

type Implied = NonNullable<SourceCode["implied"]>;

/**
 * The name of the constant, in the generated events file, that holds the implied events by label.
 */
export const impliedName = "stepEvents";

/** Returns the placeholder for an action that the role passes at run time. */
export function passedActionCode(
  place: SourceLocation,
  { module }: Pick<Language, "module">,
): SourceCode {
  return {
    text: "passedAction",
    names: [namedImport("passedAction", module)],
    place,
    isPassed: true,
  };
}

/**
 * Returns the implied event of a step without `event`. Its payload has the step's `schema`, or is
 * empty.
 */
export function stepEvent(call: CallExpression, options: Options, defaults: Defaults): SourceCode {
  const label = labelOf(call);
  const at = argument(call, 0);
  requireEventName(label, at);
  if (!options.has("schema"))
    return impliedEventCode(
      label,
      label,
      builtInSchema("nothing", "emptyPayload", defaults),
      at,
      defaults,
    );
  requireSchema(options.value("schema"));
  const code = impliedEventCode(label, label, options.code("schema"), at, defaults);
  return withExpression(options.value("schema"), code);
}

/**
 * Returns the standard abort event, for a header that declares none. Other code finds a
 * choreography's source file through the abort event's syntax node, so this event is linked to the
 * node of the protocol's name.
 */
export function abortEvent(opening: CallExpression, defaults: Defaults): SourceCode {
  const name = argument(opening, 0);
  const schema = builtInSchema("abortPayload", "standardAbortPayload", defaults);
  return withExpression(name, impliedEventCode("abort", standardAbort, schema, name, defaults));
}

/** The declarations of the events that `global` implies, each once. */
export function impliedEvents({ abort, steps }: GlobalType<SourceCode>): readonly Implied[] {
  const events = [...allSteps(steps).flatMap((step) => ("event" in step ? step.event : [])), abort];
  const declared = events.flatMap((each) => each.implied ?? []);
  return [...new Map(declared.map((each) => [each.key, each])).values()];
}

/**
 * Returns a reference to the entry `key` of the generated events file, with the source that
 * declares that event.
 */
function impliedEventCode(
  key: string,
  name: string,
  schema: Pick<SourceCode, "text" | "names">,
  at: Node,
  { protocol, language }: Defaults,
): SourceCode {
  const extension = moduleExtension(at.getSourceFile().getFilePath());
  return {
    text: `${impliedName}.${key}`,
    names: [namedImport(impliedName, `./${generatedFolder}/${protocol}.events${extension}`)],
    place: placeOfNode(at),
    implied: {
      key,
      name,
      text: schema.text,
      names: [namedImport("event", language.module, "stepEvent"), ...schema.names],
    },
  };
}

/**
 * Returns a reference to one of this package's schemas, under a local name that is unlikely to
 * collide with the author's.
 */
function builtInSchema(imported: string, local: string, { language: { module } }: Defaults) {
  const beside = module.replace(/dsl\/index(\.[jt]s)$/, "runtime/schema$1");
  const from = beside === module ? "aura-choreography/runtime/schema" : beside;
  return { text: local, names: [namedImport(imported, from, local)] };
}

export function namedImport(imported: string, module: string, local = imported): ImportedName {
  return { local, imported, module, attributes: "", typeOnly: false };
}

function requireEventName(label: string, at: Node): void {
  if (isEventName(label)) return;
  const what = `'${label}' cannot name the step's event: it is reserved, or not 1 to 64 letters and digits`;
  throw refuse(at, what, "Rename the step, or declare its event with event(…)", "AURA1020");
}
