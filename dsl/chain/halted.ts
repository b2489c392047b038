/** Error recovery for the chain's types, so that one mistake produces one compiler error. */
import type { Choreography, HeadType, Nil } from "../model/global-type.ts";

/** Permissive options for the steps that follow a type error. */
interface HaltedOptions {
  readonly [option: string]: unknown;
  readonly payload?: (context: never) => unknown;
  readonly action?: (context: never) => unknown;
  readonly accept?: (payload: never, context: never) => unknown;
  readonly decide?: (context: never) => unknown;
  readonly params?: unknown;
  readonly branches?: HaltedParts;
}

interface HaltedParts {
  readonly [label: string]: (chain: Halted) => unknown;
}

/**
 * The chain that a verb returns after a type error. It accepts any step, so later lines report no
 * further errors.
 * @tier internal
 */
export interface Halted {
  readonly "~halted": true;
  broadcast(label: string, options: HaltedOptions): Halted;
  send(label: string, options: HaltedOptions): Halted;
  collect(label: string, options: HaltedOptions): Halted;
  distribute(label: string, options: HaltedOptions): Halted;
  local(label: string, options: HaltedOptions): Halted;
  wait(label: string, options: HaltedOptions): Halted;
  check(label: string, options: HaltedOptions): Halted;
  choice(label: string, options: HaltedOptions): Halted;
  rec(label: string, options: HaltedOptions, body: (chain: Halted) => unknown): Halted;
  again(label: string): Halted;
  parallel(label: string, blocks: HaltedParts, options?: unknown): Halted;
  call(label: string, options: HaltedOptions): Halted;
  acquire(label: string, options: HaltedOptions): Halted;
  release(label: string, options: HaltedOptions): Halted;
  abort(label: string, options: HaltedOptions): Halted;
  returns(label: string): Choreography<HeadType, unknown, Nil, unknown, never>;
}
