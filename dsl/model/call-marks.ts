/**
 * Records a call's options `each` and `inputs` in the type of its step, as a union of string
 * literals ("markers"). The types of scripts and of `actions` read them back with the types below.
 * `each` runs the callee once per member of a family. `inputs` gives, per role, the function that
 * computes its private inputs for the callee, or `"passed"` if the role supplies that function at
 * run time.
 */
import type { EntropyForEach } from "./action.ts";

/**
 * The markers of a call. `Each` is the family in `each`, or `never`. `Given` is the option
 * `inputs`, and `Fed` the roles that it lists. For `each: "signer"` and
 * `inputs: { app: () => …, bank: "passed" }`, they are
 * `"each signer" | "inputs app" | "passed bank"`.
 * @tier internal
 */
export type CallMarks<Each extends string, Fed extends string, Given> =
  | `each ${Each}`
  | (Fed extends keyof Given
      ? Given[Fed] extends string
        ? `passed ${Fed}`
        : `inputs ${Fed}`
      : never);

/**
 * The family that a call's markers name in `each`, or `never`: `EachIn<"each signer">` is
 * `"signer"`.
 */
export type EachIn<Marks> = Marks extends `each ${infer Family}` ? Family : never;

/**
 * The roles that pass their `inputs` function in `actions`: `PassingInputs<"passed bank">` is
 * `"bank"`.
 */
export type PassingInputs<Marks> = Marks extends `passed ${infer Role}` ? Role : never;

/**
 * The extra context of the functions `params` and `inputs`: `{ member }` if the call has `each`,
 * and nothing if `Each` is `never`.
 */
export type WithMember<Each> = [Each] extends [never]
  ? unknown
  : {
      /** The device id of the member whose session this is. */
      readonly member: string;
    };

/** `WithMember` for the function `inputs`, which also has `entropy`. */
export type ForMember<Each> = [Each] extends [never]
  ? unknown
  : EntropyForEach<"member"> & WithMember<Each>;
