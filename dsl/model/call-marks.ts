/** Encodes a call's options `each` and `inputs` as string literals in the step's type. */

/**
 * The markers of a call, such as `"each signer" | "inputs app"`. `Given` is the option `inputs`,
 * and `Fed` its keys. A role whose entry is `"passed"` gets the marker `passed ROLE`.
 * @tier internal
 */
export type CallMarks<Each extends string, Fed extends string, Given> =
  | `each ${Each}`
  | (Fed extends keyof Given
      ? Given[Fed] extends string
        ? `passed ${Fed}`
        : `inputs ${Fed}`
      : never);

export type EachIn<Marks> = Marks extends `each ${infer Family}` ? Family : never;

/** The roles that pass their `inputs` in `actions`. */
export type PassingInputs<Marks> = Marks extends `passed ${infer Role}` ? Role : never;

/** The extra context of `params` and `inputs` in a call with `each`. */
export type WithMember<Each> = [Each] extends [never]
  ? unknown
  : {
      /** The device id of the member whose session this is. */
      readonly member: string;
    };
