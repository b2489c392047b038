/**
 * The compile-time rules of a loop's `checkpointEvery`. `check/checkpoints.ts` applies them to
 * values, and adds those that need the whole choreography.
 */
import type { TurnContext } from "../model/action.ts";
import type { HeadType } from "../model/global-type.ts";
import type { HasMethod } from "./plain-answers.ts";
import type { HeldLock } from "./locks.ts";

type Digit = 0 | 1 | 2 | 3 | 4 | 5 | 6 | 7 | 8 | 9;

/** Whether `Text` is an integer from 1 to 1,000. */
type IsLength<Text extends string> = Text extends "1000"
  ? true
  : Text extends `${Exclude<Digit, 0>}${infer Rest}`
    ? Rest extends "" | `${Digit}` | `${Digit}${Digit}`
      ? true
      : false
    : false;

/** `Label`, or an error message if the loop cannot have a checkpoint after every `Every` iterations. */
export type CheckpointedLabel<H extends HeadType, Open, Every extends number, Last, Label> =
  false extends IsLength<`${Every}`>
    ? "checkpointEvery is not a number literal from 1 to 1000: write one, such as 8"
    : H["own"] extends TurnContext
      ? "a loop inside another loop cannot have checkpoints: put it into a choreography of its own and call that, or remove checkpointEvery"
      : [Extract<Open, HeldLock<string>>] extends [never]
        ? [HasMethod<Last>] extends [never]
          ? Label
          : "a checkpoint stores last as plain data, without functions or class instances: convert the value, or remove checkpointEvery"
        : "a loop under a lock cannot have checkpoints: put it into a choreography of its own and call that, or remove checkpointEvery";
