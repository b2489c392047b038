/**
 * A running role's current position in its script, as a tree that includes its parallel blocks and
 * calls. `mayBeAsked` reads it to decide whether the role can still reach a step.
 */
import type { InterpreterState } from "./instruction.ts";

export class Position {
  /** The interpreter's state, absent until the first instruction. */
  state: InterpreterState | undefined;
  /** The positions in the blocks of the current fork, or in the current call. */
  inner: readonly Position[] = [];
  /**
   * The block of a race that this position is in. Once the block has lost, none of its steps can be
   * reached.
   */
  readonly block: { readonly isLost: boolean } | undefined;

  constructor(block?: Position["block"]) {
    this.block = block;
  }

  moveTo(state: InterpreterState): void {
    this.state = state;
    this.inner = [];
  }

  /**
   * Adds and returns the position of a parallel block or a call inside the script's current node.
   */
  enter(block?: Position["block"]): Position {
    const position = new Position(block);
    this.inner = [...this.inner, position];
    return position;
  }
}
