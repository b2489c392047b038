/** A large threshold gets more time to verify its shares. */
import { expect, it } from "vitest";
import { paceOf } from "../../../protocols/signing/sign-threshold.ts";
import { everyone, scene, sessionOf, statement } from "./scene.ts";

it.each([
  [2, undefined, undefined],
  [16, undefined, undefined],
  [16, 5, 5],
  [17, undefined, 2],
  [43, 2, 8],
  [43, 20, 20],
  [64, undefined, 16],
])("a threshold of %i with the pace %s signs at the pace %s", (threshold, asked, pace) => {
  expect(paceOf({ threshold }, asked)).toBe(pace);
});

it.each([0, 1.5, NaN])("signingSession refuses the pace %s", (pace) => {
  expect(() => sessionOf(scene().stage, everyone, { ...statement, pace })).toThrow(
    `pace is ${pace}`,
  );
});
