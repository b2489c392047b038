import { expect, it } from "vitest";
import { DeviceAgent } from "../../../runtime/index.ts";
import { gather, hear, say, scriptOf } from "../scripts.ts";
import { stageOf } from "../stage.ts";

it("invites a late member whom its family waits for, although the host has completed", async () => {
  const { device, ledger, clock: time } = stageOf(3);
  const agent = (id: string) => new DeviceAgent({ device: device(id), ledger: ledger(id), time });
  const end = { instruction: "Return" } as const;
  const host = scriptOf("host", say("Open", "go"), end);
  const member = scriptOf(
    "member",
    hear("Open", "host"),
    say("Deal", "x"),
    gather("Deal", "member", 2),
    end,
  );
  const protocol = {
    name: "test",
    digest: host.digest,
    roles: { host: "one", member: "many" },
    scripts: { host: { ...host, format: 2 }, member: { ...member, format: 2 } },
  } as const;
  const run = agent("alice").start(protocol, {
    participants: { host: "alice", member: ["bob", "carol"] },
  });
  await run.result;
  expect(ledger("bob").state.session(run.session.id)?.status).toBe("Completed");
  const joined = [agent("bob"), agent("carol")].map(async (late) => {
    expect(late.invitations(protocol).now()).toHaveLength(1);
    await late.join(await late.invitations(protocol).next(), {}).result;
  });
  await Promise.all(joined);
});
