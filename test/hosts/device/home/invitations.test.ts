import { expect, it } from "vitest";
import { joinAccount } from "../../../../hosts/device/index.ts";
import { DAY, HOUR, World } from "../world/world.ts";

it("tells a joining device why its code or name does not work", async () => {
  const world = new World();
  const laptop = await world.account(["laptop"]);
  const join = (code: string, id = "phone"): Promise<void> =>
    world.run(world.join("new", code, id), 1);
  const expired = await laptop.invite("device", { lifetime: "1h" });
  await expect(world.run(expired.joined, HOUR)).rejects.toThrow(/has expired/);
  await expect(join(expired.code)).rejects.toThrow(/has expired/);
  const withdrawn = await laptop.invite();
  await withdrawn.withdraw();
  await expect(join(withdrawn.code)).rejects.toThrow(/was withdrawn/);

  const { code, withdraw } = await laptop.invite();
  await expect(join(code, "laptop")).rejects.toMatchObject({
    reason: "NameTaken",
    what: expect.stringContaining("the name laptop is taken"),
  });
  await join(code);
  await expect(world.run(world.join("tablet", code), 1)).rejects.toThrow(/already used/);
  await withdraw();
  await expect(world.run(world.join("tablet", code), 1)).rejects.toThrow(/already been used/);
  const orphan = await laptop.invite();
  world.crash("laptop");
  await expect(world.run(world.join("tablet", orphan.code))).rejects.toMatchObject({
    code: "Timeout",
  });
});

it("admits nobody after a pending join has ended, however it ended", async () => {
  const world = new World();
  await world.account(["laptop", "phone"]);
  const endings = {
    withdraw: /withdrawn/,
    expire: /expired/,
    cancel: /cancelled/,
    crash: /disconnected/,
  };
  for (const [ending, message] of Object.entries(endings)) {
    await world.close("phone");
    const { code, withdraw } = await world.home("laptop").invite();
    const [options, cancel] = [world.device("tablet").options(), new AbortController()];
    const joining = joinAccount(
      { ...options, signal: cancel.signal },
      "tablet",
      code,
      options.time,
    );
    await world.settle();
    if (ending === "withdraw") await withdraw();
    if (ending === "cancel") cancel.abort();
    if (ending === "crash") world.crash("laptop");
    await expect(world.run(joining)).rejects.toThrow(message);
    await world.open("phone");
    if (ending === "crash") await world.open("laptop");
    await world.pass(7 * DAY);
    expect(world.home("laptop").constitution.members, ending).toHaveLength(2);
  }
  world.device("phone").policy = { change: () => false };
  await expect(world.add("laptop", "tablet")).rejects.toThrow(/phone refused/);
  world.device("phone").policy = { change: () => world.sleep(2 * DAY).then(() => true) };
  expect((await world.add("laptop", "tablet")).constitution.voters).toHaveLength(3);
});
