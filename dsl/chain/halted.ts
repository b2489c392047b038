/** Error recovery for the chain's types, so that one mistake produces one compiler error. */
import type { NotAVerb } from "../check/non-verbs.ts";
import type { Choreography, HeadType, Nil } from "../model/global-type.ts";

/** Permissive options for the steps that follow a type error. */
interface HaltedOptions {
  readonly [option: string]: unknown;
  readonly payload?: (context: never) => unknown;
  readonly action?: (context: never) => unknown;
  readonly accept?: (payload: never, context: never) => unknown;
  readonly decide?: (context: never) => unknown;
  readonly only?: (context: never) => unknown;
  readonly toOnly?: (context: never) => unknown;
  readonly undo?: (context: never) => unknown;
  readonly until?: string | ((context: never) => unknown);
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
  returns(label: string | object): Choreography<HeadType, unknown, Nil, unknown, never>;
}

/** Gives the callbacks of a mistaken call their parameter types, so that they report no further errors. */
type HaltedArguments = readonly (HaltedOptions | HaltedParts | ((chain: Halted) => unknown))[];

/**
 * The likeliest wrong names for verbs. A call of one fails with advice, where an unknown property would only print the
 * chain's type.
 * @tier internal
 */
export interface NonVerbs {
  /** Not a verb. Use `parallel`. */
  first(hint: NotAVerb<"first">, ...rest: HaltedArguments): Halted;
  /** Not a verb. Use `parallel`. */
  race(hint: NotAVerb<"race">, ...rest: HaltedArguments): Halted;
  /** Not a verb. Use `rec`. */
  loop(hint: NotAVerb<"loop">, ...rest: HaltedArguments): Halted;
  /** Not a verb. Use `rec`. */
  repeat(hint: NotAVerb<"repeat">, ...rest: HaltedArguments): Halted;
  /** Not a verb. Use `again`. */
  continue(hint: NotAVerb<"continue">, ...rest: HaltedArguments): Halted;
  /** Not a verb. Use `choice`. */
  branch(hint: NotAVerb<"branch">, ...rest: HaltedArguments): Halted;
  /** Not a verb. Use `send`. */
  receive(hint: NotAVerb<"receive">, ...rest: HaltedArguments): Halted;
  /** Not a verb. Use `wait`. */
  sleep(hint: NotAVerb<"sleep">, ...rest: HaltedArguments): Halted;
}
