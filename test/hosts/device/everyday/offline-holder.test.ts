import { expect, it } from "vitest";
import { World } from "../world/world.ts";

it("signs without an offline holder, whose user is not asked afterwards", async () => {
  const world = new World("offline holder");
  const members = ["laptop", "phone", "tablet"];
  const laptop = await world.account(members);
  await world.run(laptop.makeKey("sig", { members, threshold: 2 }));
  await world.close("tablet");
  await world.run(
    laptop.sign({ purpose: "login", message: Uint8Array.of(1), until: new Date(4e12) }),
    0,
  );
  await world.open("tablet");
  await world.settle();
  expect(world.device("tablet").questions.map(({ kind }) => kind)).not.toContain("sign");
  expect(
    laptop.account.agent.ledger.state.sessions().find(({ protocol }) => protocol === "signing")
      ?.status,
  ).toBe("Completed");
});
