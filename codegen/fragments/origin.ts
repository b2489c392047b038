/**
 * A source map for expanded fragments. The generator expands each call of a function that returns a
 * choreography into new source, and errors must point at the user's code that it was copied from.
 */
import type { ts } from "ts-morph";
import { ProtocolError } from "../../dsl/errors/errors.ts";
import type { SourceLocation } from "../../dsl/errors/errors.ts";

/**
 * A piece of expanded source. It is either a verbatim copy of `file` from the offset `start`, or a
 * replacement for the code there.
 */
export interface Piece {
  readonly text: string;
  readonly file: ts.SourceFile;
  readonly start: number;
}

const origins = new WeakMap<ts.SourceFile, readonly Piece[]>();

export function setOrigin(expanded: ts.SourceFile, pieces: readonly Piece[]): void {
  origins.set(expanded, pieces);
}

/** Returns a piece with `text` that maps back to the position of `node`. */
export function pieceFor(node: ts.Node, text: string): Piece {
  return { text, file: node.getSourceFile(), start: node.getStart() };
}

export function textOf(pieces: readonly Piece[]): string {
  return pieces.map(({ text }) => text).join("");
}

/**
 * Returns the position in the user's source that `node` comes from. Lines and columns count from 1.
 */
export function originOf(node: ts.Node): SourceLocation {
  const { file, position } = offsetOf(node);
  const { line, character } = file.getLineAndCharacterOfPosition(position);
  return { file: file.fileName, line: line + 1, column: character + 1 };
}

/** Returns the innermost node of the user's source that `node` comes from. */
export function originalNodeOf(node: ts.Node): ts.Node {
  if (!origins.has(node.getSourceFile())) return node;
  const { file, position } = offsetOf(node);
  const innermost = (outer: ts.Node): ts.Node =>
    outer.forEachChild((child) =>
      child.pos <= position && position < child.end ? innermost(child) : undefined,
    ) ?? outer;
  return innermost(file);
}

function offsetOf(node: ts.Node): { readonly file: ts.SourceFile; readonly position: number } {
  let position = node.getStart();
  for (const piece of origins.get(node.getSourceFile()) ?? []) {
    if (position < piece.text.length) {
      const isCopy = piece.file.text.startsWith(piece.text, piece.start);
      return { file: piece.file, position: piece.start + (isCopy ? position : 0) };
    }
    position -= piece.text.length;
  }
  return { file: node.getSourceFile(), position };
}

/** Returns the error for a fragment that cannot be expanded, located at the origin of `node`. */
export function unexpandable(node: ts.Node, what: string, todo: string): ProtocolError {
  const where = { source: originOf(node) };
  return new ProtocolError({ code: "NotProjectable", what, todo, where });
}
