/**
 * Converts a role's projected instructions to the object literals that its script holds. The
 * results are `Written` trees, which `layout.ts` prints. A "callee" is a choreography that a step
 * calls.
 */
import type { ProjectedBody, ProjectedNode } from "../../dsl/projection/local.ts";
import { allNodes } from "../../dsl/projection/script.ts";
import { codeIn, writtenValue } from "./delay.ts";
import { describeNode } from "./describe.ts";
import type { StepsByLabel } from "./describe.ts";
import type { Written } from "./layout.ts";
import type { CalleeScripts, ImportedName, SourceCode } from "../read/source.ts";
import { isCode } from "../read/option-text.ts";

/** Returns the expression by which a script refers to a callee's script for `role`. */
export type NameOfScript = (scripts: CalleeScripts, role: string) => string;

/** Converts `body` to a printable list, with a comment before each instruction. */
export function writeBody(
  body: ProjectedBody<SourceCode>,
  steps: StepsByLabel,
  nameOfScript: NameOfScript,
): Written {
  return {
    items: body.map((node) => ({
      comment: describeNode(node, steps),
      value: {
        fields: instructionFields(
          node,
          (inner) => writeBody(inner, steps, nameOfScript),
          nameOfScript,
        ),
      },
    })),
  };
}

type Fields = readonly (readonly [string, Written])[];
type WriteBody = (body: ProjectedBody<SourceCode>) => Written;

/**
 * Converts one instruction to the fields of its object literal. `write` converts its nested
 * instructions, and a callee becomes a reference to its script.
 */
function instructionFields(
  node: ProjectedNode<SourceCode>,
  write: WriteBody,
  nameOfScript: NameOfScript,
): Fields {
  switch (node.instruction) {
    case "Branch": {
      const { branches, ...rest } = node;
      return [...flatFields(rest), ["branches", { fields: bodiesAsFields(branches, write) }]];
    }
    case "Loop": {
      const { steps, ...rest } = node;
      return [...flatFields(rest), ["steps", write(steps)]];
    }
    case "Fork": {
      const { blocks, ...rest } = node;
      return [...flatFields(rest), ["blocks", { fields: bodiesAsFields(blocks, write) }]];
    }
    case "RunSubProtocol": {
      const { instruction, label, choreography, as, roles, params, ...rest } = node;
      const { scripts } = choreography;
      return [
        ...flatFields({ instruction, label }),
        ["script", scripts === undefined ? as : nameOfScript(scripts, as)],
        ["roles", { fields: flatFields(roles) }],
        ...flatFields({ params, ...rest }),
      ];
    }
    default:
      return flatFields(node);
  }
}

function bodiesAsFields(
  parts: Readonly<Record<string, ProjectedBody<SourceCode>>>,
  write: WriteBody,
): Fields {
  return Object.entries(parts).map(([label, body]) => [label, write(body)]);
}

/**
 * Converts each property of `node` to a printable field: a list of names, the author's code, or a
 * literal.
 */
export function flatFields(node: object): Fields {
  return Object.entries<unknown>({ ...node }).map(([name, value]) => [name, printableValue(value)]);
}

function printableValue(value: unknown): Written {
  return Array.isArray(value) ? { names: value.map(String) } : writtenValue(value);
}

/** Returns the names that the instructions of `body` need to import. */
export function namesOf(body: ProjectedBody<SourceCode>): readonly ImportedName[] {
  return allNodes(body).flatMap((node) =>
    [...Object.values<unknown>({ ...node }).filter(isCode), ...codeInDelays(node)].flatMap(
      (code) => code.names,
    ),
  );
}

/**
 * Returns the author's functions inside an instruction's delays, the expressions that extend its
 * deadline.
 */
function codeInDelays(node: ProjectedNode<SourceCode>): readonly SourceCode[] {
  return codeIn("delay" in node ? node.delay : "delays" in node && node.delays);
}

/**
 * Returns the callees that the instructions of `body` run, each with the callee's role that is
 * played.
 */
export function calleeScriptsIn(
  body: ProjectedBody<SourceCode>,
): readonly { readonly scripts: CalleeScripts; readonly role: string }[] {
  return allNodes(body).flatMap((node) => {
    if (node.instruction !== "RunSubProtocol") return [];
    const { scripts } = node.choreography;
    return scripts === undefined ? [] : [{ scripts, role: node.as }];
  });
}
