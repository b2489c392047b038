/** What a user's own test of a protocol is made of. */
import { expect, it } from "vitest";
import { approvals } from "../../fixtures/protocols/approvals/generated/approvals.protocol.ts";
import { fleet } from "../../../runtime/simulator/testing.ts";
import { compute, scriptOf } from "../scripts.ts";

const participants = { clerk: "alice", approver: ["bob", "carol", "dave"] };
const params = { to: "the baker", cents: 1250 };

it("a protocol comes to its result in three lines", async () => {
  const devices = fleet("alice", "bob", "carol", "dave");
  const inputs = (id: string) => ({ approves: () => id !== "bob" });
  const { result, blamed } = await devices.play(approvals, { participants, params, inputs });
  expect(result).toEqual({ approvedBy: ["carol", "dave"] });
  expect(blamed).toEqual([]);
});

it("a session that is given up fails with the reason", async () => {
  const devices = fleet("alice", "bob", "carol", "dave");
  const inputs = () => ({ approves: () => false });
  const played = devices.play(approvals, { participants, params, inputs });
  await expect(played).rejects.toMatchObject({ code: "Aborted", where: { step: "Approve" } });
});

it("the same calls give the same run", async () => {
  const run = async () => {
    const inputs = () => ({ approves: () => true });
    return fleet("alice", "bob", "carol", "dave").play(approvals, { participants, params, inputs });
  };
  expect(await run()).toEqual(await run());
});

const never = new Promise<string>(() => undefined);
const asking = { host: "one" } as const;
const played = (action: (context: { readonly signal: AbortSignal }) => unknown) => {
  const host = scriptOf("host", compute("Think", action));
  const protocol = { name: "test", digest: host.digest, roles: asking, scripts: { host } };
  return fleet("alice").play(protocol, { participants: { host: "alice" } });
};

it.each([
  ["while it runs", () => never],
  [
    "though it can be stopped",
    ({ signal }: { readonly signal: AbortSignal }) => (signal.aborted ? "" : never),
  ],
])("an action that never answers, %s, is named", async (_, action) => {
  await expect(played(action)).rejects.toMatchObject({
    code: "ActionFailed",
    where: { protocol: "test", step: "Think", role: "host", device: "alice" },
  });
});

it("time goes on to the deadline for a person who does not answer", async () => {
  const inputs = (id: string) => ({
    approves: () => (id === "bob" ? new Promise<boolean>(() => undefined) : id === "carol"),
  });
  const run = fleet("alice", "bob", "carol", "dave").play(approvals, {
    participants,
    params,
    inputs,
  });
  await expect(run).rejects.toMatchObject({ code: "Timeout", where: { step: "Approve" } });
});
