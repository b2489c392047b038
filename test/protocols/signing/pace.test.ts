import { expect, it } from "vitest";
import { everyone, scene, sessionOf, statement } from "./scene.ts";

it.each([0, 1.5, NaN])("signingSession refuses the pace %s", (pace) => {
  expect(() => sessionOf(scene().stage, everyone, { ...statement, pace })).toThrow(
    `pace is ${pace}`,
  );
});
