import { expect, it } from "vitest";
import * as exported from "../../../runtime/session/bridge/exports.ts";
import * as inBrowser from "../../../runtime/session/bridge/runtime.browser.ts";
import { values } from "../../../runtime/session/bridge/values.ts";

it("gives the browser's bridge each export under its own name", () => {
  inBrowser.provide(values);
  expect({ ...inBrowser }).toEqual({ ...exported, provide: inBrowser.provide });
});
