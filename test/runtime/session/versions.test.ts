/** An agent serves several versions of a protocol, and declines versions it does not have. */
import { describe, expect, it } from "vitest";
import { event } from "../../../dsl/index.ts";
import type { Script } from "../../../dsl/projection/script.ts";
import { DeviceAgent, withVersions } from "../../../runtime/index.ts";
import { GaveUp, hear, protocolOf, say, scriptOf } from "../scripts.ts";
import { stageOf } from "../stage.ts";

const participants = { asker: "alice", teller: "bob" };

function agents() {
  const { device, ledger, clock: time } = stageOf(2);
  const agent = (id: string) => new DeviceAgent({ device: device(id), ledger: ledger(id), time });
  return { alice: agent("alice"), bob: agent("bob") };
}

/** In a nested session, the teller answers with the digest of its version. */
function version(digest: string, more: Partial<Script> = {}) {
  const calling = (inner: Script): Script => {
    const legacy =
      more.legacyDigest === undefined ? {} : { legacyDigest: `in ${more.legacyDigest}` };
    const outer = scriptOf(inner.role, {
      instruction: "RunSubProtocol",
      label: "Call",
      script: { ...inner, protocol: "inner", digest: `in ${digest}`, ...legacy },
      roles: { asker: "asker", teller: "teller" },
      params: () => ({}),
    });
    return { ...outer, digest, ...more };
  };
  const asker = calling(scriptOf("asker", hear("Answer", "teller")));
  const teller = calling(scriptOf("teller", say("Answer", digest)));
  return { ...protocolOf({ asker, teller }), digest };
}

describe("withVersions", () => {
  const served = withVersions(version("v3"), withVersions(version("v2"), version("v1")));

  it.each(["v1", "v2", "v3"])("runs a session of %s with that version's actions", async (text) => {
    const { alice, bob } = agents();
    const run = alice.start(version(text), { participants });
    const joined = bob.join(await bob.invitations(served).next(), {});
    expect([await run.result, await joined.result]).toEqual([{ text }, { text }]);
  });

  it("starts the current version", () => {
    expect(agents().alice.start(served, { participants }).session.digest).toBe("v3");
  });

  it("refuses another protocol", () => {
    expect(() => withVersions(served, { ...served, name: "other" })).toThrow("not a version of");
  });
});

describe("a session under the legacy digest", () => {
  const [v1, v2] = [version("v1", { legacyDigest: "old" }), version("v2", { legacyDigest: "old" })];

  it("is finished by the oldest version that carries it, nested sessions included", async () => {
    const { alice, bob } = agents();
    const run = alice.start(version("old"), { participants });
    bob.join(await bob.invitations(withVersions(v2, v1)).next(), {});
    expect(await run.result).toEqual({ text: "v1" });
  });

  it("is finished by run()", async () => {
    const { alice, bob } = agents();
    const run = alice.start(version("old"), { participants });
    await bob.run(run.session, v1.scripts, undefined);
    expect(await run.result).toEqual({ text: "v1" });
  });

  it("goes only to the listener with that exact digest, if there is one", () => {
    const { alice, bob } = agents();
    alice.start(version("old"), { participants });
    const listeners = [version("old"), v1].map((each) => bob.invitations(each));
    expect(listeners.map((each) => each.now().length)).toEqual([1, 0]);
  });
});

it.each([GaveUp, event("Renamed", GaveUp.schema, "device")])(
  "declines an unknown version at once and without blame (abort event $name)",
  async (abort) => {
    const { alice, bob } = agents();
    const run = alice.start(version("v2"), { participants });
    const invitations = bob.invitations(version("v1", { abort }));
    const invitation = await invitations.next();
    expect([invitation.outdated, invitation.resumed]).toEqual([true, undefined]);
    bob.decline(invitation);
    await expect(run.result).rejects.toMatchObject({
      what: expect.stringMatching(/bob.*Outdated: it does not have this version/),
      blamed: [],
    });
    expect(invitations.now()).toEqual([]);
  },
);
