/**
 * Prints the session type of a list of steps, with line wrapping. A session type is the text in a
 * choreography's header that lists its steps in order, such as `Offer . { Accept | Reject }`. `*`
 * marks a step of every member of a role, and `?` an optional step.
 */
import type { Branch, GlobalStep } from "../../dsl/model/global.ts";

/** A layout node: a single word, or a bracket around several parts. */
type Piece =
  | string
  | {
      readonly opens: string;
      readonly closes: string;
      /** The separator between the parts. */
      readonly between: string;
      readonly parts: readonly (readonly Piece[])[];
    };

/**
 * Returns the session type of `steps`, wrapped to several lines if it is longer than `width`.
 * @param width the maximum line length; unlimited by default
 */
export function notationOf<Code>(
  steps: readonly GlobalStep<Code>[],
  width = Number.POSITIVE_INFINITY,
): string {
  const pieces = steps.map(pieceOf);
  const line = flat(pieces);
  return line.length <= width ? line : lines(pieces, "", width).join("\n");
}

function pieceOf<Code>(step: GlobalStep<Code>): Piece {
  switch (step.verb) {
    case "broadcast":
    case "send":
      return `${step.label}${optionalMark(step.onTimeout)}`;
    case "collect":
    case "distribute":
      return `${step.label}*${optionalMark(step.onTimeout)}`;
    case "local":
    case "wait":
    case "check":
      return step.label;
    case "choice":
      return { opens: "{", closes: "}", between: " |", parts: partsOf(step.branches) };
    case "rec": {
      const opens = `rec ${step.label} {`;
      return { opens, closes: "}", between: "", parts: [step.steps.map(pieceOf)] };
    }
    case "again":
      return step.label;
    case "parallel":
      return {
        opens: step.first === undefined ? "(" : "first (",
        closes: ")",
        between: " ||",
        parts: partsOf(step.blocks),
      };
    case "call":
      return (
        step.label +
        (step.each === undefined ? optionalMark(step.onAbort) : `*${optionalMark(step.onTimeout)}`)
      );
    case "acquire":
    case "release":
      return step.label;
    case "abort":
      return "abort";
  }
}

/** Returns `?` for an optional step. */
function optionalMark(absent: "absent" | undefined): string {
  return absent === undefined ? "" : "?";
}

function partsOf<Code>(branches: readonly Branch<Code>[]): readonly (readonly Piece[])[] {
  return branches.map(({ steps }) => steps.map(pieceOf));
}

function flat(pieces: readonly Piece[]): string {
  return pieces.map(flatPiece).join(" . ");
}

function flatPiece(piece: Piece): string {
  if (typeof piece === "string") return piece;
  const { opens, closes, between, parts } = piece;
  return `${opens} ${parts.map(flat).join(`${between} `)} ${closes}`;
}

/**
 * Wraps `pieces` to `width`. A bracket that does not fit on one line is broken up, part by part.
 */
function lines(pieces: readonly Piece[], indent: string, width: number): readonly string[] {
  const done: string[] = [];
  let line = "";
  for (const [index, piece] of pieces.entries()) {
    const dot = index === pieces.length - 1 ? "" : " .";
    const text = `${flatPiece(piece)}${dot}`;
    const longer = line === "" ? `${indent}${text}` : `${line} ${text}`;
    if (longer.length <= width) {
      line = longer;
      continue;
    }
    if (line !== "") done.push(line);
    line = `${indent}${text}`;
    if (line.length <= width || typeof piece === "string") continue;
    done.push(...breakBracket(piece, indent, width, dot));
    line = "";
  }
  return line === "" ? done : [...done, line];
}

function breakBracket(
  { opens, closes, between, parts }: Exclude<Piece, string>,
  indent: string,
  width: number,
  dot: string,
): readonly string[] {
  const inner = parts.flatMap((part, index) => {
    const body = lines(part, `${indent}  `, width);
    const last = index === parts.length - 1;
    return body.map((line, at) => (last || at < body.length - 1 ? line : `${line}${between}`));
  });
  return [`${indent}${opens}`, ...inner, `${indent}${closes}${dot}`];
}
