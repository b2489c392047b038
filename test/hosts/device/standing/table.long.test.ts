import { expect, it } from "vitest";
import { Home } from "../../../../hosts/device/index.ts";
import { Family } from "./scenes.ts";
import { ALL, expectRow, scenesWhere } from "./table.ts";

it("has a use for every public member", async () => {
  const home = await new Family().account(["laptop"]);
  const members = [...Object.getOwnPropertyNames(Home.prototype), ...Object.keys(home)];
  expect(members.toSorted()).toEqual([...ALL, "constructor"].toSorted());
});

it.each(scenesWhere((standing) => !["removed", "closed"].includes(standing)))(
  "on a %s, each call works or has advice that works",
  (name) => expectRow(name),
  600_000,
);
