/** Type level: what the type of a call step keeps of its options `each` and `inputs`. */

/** `Given` is the option `inputs`, whose keys are `Fed`. */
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

/** What `params` and `inputs` also get in a call with `each`. */
export type WithMember<Each> = [Each] extends [never]
  ? unknown
  : {
      /** The device id of the member whose session this is. */
      readonly member: string;
    };
