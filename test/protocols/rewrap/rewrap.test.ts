/** An account whose members come and go: who can open which of its secrets. */
import { describe, expect, it } from "vitest";
import { Keyring, rewrapProtocol } from "../../../protocols/index.ts";
import type { MemberKeys } from "../../../protocols/rewrap/member-keys.ts";
import { mergeKeys } from "../../../protocols/rewrap/member-keys.ts";
import type { ConstitutionChange } from "../../../runtime/account/constitution.ts";
import { seededEntropy } from "../../../runtime/crypto/entropy.ts";
import { memorySecrets } from "../../../runtime/event/erasable.ts";
import { publicSide } from "../../../runtime/event/device.ts";
import { DeviceAgent } from "../../../runtime/index.ts";
import { found, makeDevice, stageOf } from "../../runtime/stage.ts";
import { changeMembers } from "../members.ts";
import { leaksOf } from "../leaks.ts";
import { linked, sideFor } from "../link/scene.ts";

const random = seededEntropy("rewrap");
const bytesOf = (text: string) => new TextEncoder().encode(text);

/** Alice, bob and carol, on one ledger, in an account that alice decides on. */
function household() {
  const stage = stageOf(3);
  const ledger = stage.ledger("alice");
  const made = new Map<string, { readonly agent: DeviceAgent; readonly ring: Keyring }>();
  const of = (id: string) => {
    const device = { ...makeDevice(id), erasable: memorySecrets(), random: seededEntropy(id) };
    const agent = new DeviceAgent({ device, ledger, time: stage.clock });
    const one = made.get(id) ?? { agent, ring: new Keyring(memorySecrets()) };
    made.set(id, one);
    return one;
  };
  const present = () => ledger.state.constitution.hash;
  const change = (about: ConstitutionChange) => changeMembers(ledger, about);
  /** The keeper hands its keys to these; the first of all opens the session. */
  const rewrap = async (keeper: string, member: readonly string[], constitution = present()) => {
    const all = [...new Set([...member, keeper])];
    await Promise.all(all.map((id) => of(id).agent.offerSealingKey()));
    const [first = "", ...others] = all;
    const about = { participants: { keeper, member }, params: { constitution } };
    const run = of(first).agent.start(rewrapProtocol, {
      ...about,
      inputs: { ring: of(first).ring },
    });
    const joined = others.map((id) => {
      const { agent, ring } = of(id);
      const invitations = agent.invitations(rewrapProtocol).now();
      const invitation = found(invitations.find(({ session }) => session.id === run.session.id));
      return agent.join(invitation, { inputs: { ring } }).result;
    });
    await Promise.all([run.result, ...joined]);
    const handed = ledger.events({ session: run.session.id, type: "HandKeys" });
    return { session: run.session, handed: handed.length };
  };
  const wrap = (id: string, name: string) =>
    of(id).ring.wrap(present(), { name, secret: bytesOf(name) }, random);
  const opens = async (id: string, name: string, wrapped: Uint8Array) =>
    expect(await of(id).ring.unwrap(name, wrapped)).toEqual(bytesOf(name));
  return { stage, ledger, of, change, rewrap, wrap, opens };
}

describe("the secrets of an account", () => {
  it("come to a device that joins in one message, and later ones not to one that has left", async () => {
    const { of, change, rewrap, wrap, opens } = household();
    await rewrap("alice", ["alice", "bob", "carol"]);
    const names = Array.from({ length: 50 }, (_, at) => `link ${at}`);
    const wrapped = await Promise.all(names.map((name) => wrap("bob", name)));
    const openAll = (id: string) =>
      Promise.all(wrapped.map((each, at) => opens(id, found(names[at]), each)));
    await openAll("carol");

    change({ add: [publicSide(makeDevice("dave"))] });
    // What is new is not for whoever had keys before, as far as anybody knows.
    await expect(wrap("bob", "new")).rejects.toMatchObject({ code: "InvalidState" });
    expect((await rewrap("bob", ["dave"])).handed).toBe(1);
    await openAll("dave");

    change({ remove: ["carol"] });
    await rewrap("dave", ["alice", "bob", "dave"]);
    const later = await wrap("alice", "later");
    for (const id of ["alice", "bob", "dave"]) await opens(id, "later", later);
    await expect(of("carol").ring.unwrap("later", later)).rejects.toMatchObject({
      code: "InvalidState",
    });
    await openAll("alice");
    expect(() => rewrapWith(of("carol").agent)).toThrow(/no device 'carol'/);
  });

  it("stay under one key however often it is handed out, and a device that was off asks for it", async () => {
    const { of, rewrap, wrap, opens } = household();
    await rewrap("alice", ["alice", "bob"]);
    const before = await of("alice").ring.keys();
    await rewrap("bob", ["alice", "bob"]);
    expect(await of("alice").ring.keys()).toEqual(before);
    const wrapped = await wrap("bob", "mail");
    // Carol opens the session, and alice hands her what she has.
    await rewrap("alice", ["carol"]);
    await opens("carol", "mail", wrapped);
    expect(await of("carol").ring.keys()).toEqual(before);
  });

  it("are all readable where two devices made a key at once", async () => {
    const { of, rewrap, wrap, opens } = household();
    const all = ["alice", "bob", "carol"];
    await Promise.all([rewrap("alice", all), rewrap("bob", all)]);
    const presents = await Promise.all(all.map(async (id) => (await of(id).ring.keys())?.present));
    expect(presents).toEqual([presents[0], presents[0], presents[0]]);
    for (const author of all) {
      const wrapped = await wrap(author, author);
      for (const id of all) await opens(id, author, wrapped);
    }
  });

  it("are under the same key in whatever order a device hears of two", () => {
    const [one, other] = [1, 2].map((byte): MemberKeys => ({
      constitution: "now",
      present: new Uint8Array(32).fill(byte),
      earlier: [new Uint8Array(32).fill(byte + 2)],
    }));
    const orders = [
      [found(one), found(other)],
      [found(other), found(one)],
    ];
    const [first, second] = orders.map((each) =>
      each.reduce((own, given) => mergeKeys(own, given)),
    );
    expect(found(first).present).toEqual(found(second).present);
    for (const { earlier } of [found(first), found(second)]) expect(earlier).toHaveLength(3);
    const next = mergeKeys(first, { ...found(other), constitution: "next", earlier: [] });
    expect(next.present).toEqual(found(other).present);
  });

  it("are those of links: each device of both accounts comes to the same", async () => {
    const [own, peer] = [sideFor("a", ["alice", "bob"], 2), sideFor("b", ["peer"], 1)];
    const { peer: name, secret } = await linked(own, peer);
    const { of, ledger, rewrap } = household();
    await rewrap("alice", ["alice", "bob"]);
    const { hash } = ledger.state.constitution;
    const wrapped = await of("alice").ring.wrap(hash, { name, secret }, random);
    const [here, there] = [await of("bob").ring.unwrap(name, wrapped), await linked(peer, own)];
    expect(here).toEqual(there.secret);
  });

  it("are on no ledger", async () => {
    const { of, ledger, rewrap } = household();
    const { session } = await rewrap("alice", ["alice", "bob", "carol"]);
    const { present = new Uint8Array() } = (await of("bob").ring.keys()) ?? {};
    const places = ledger.events({ session: session.id }).map(({ bytes }) => bytes);
    expect(leaksOf(places, { present })).toEqual([]);
    expect(leaksOf([...places, { present }], { present })).toEqual(["present"]);
  });

  it("do not open as something else, or changed", async () => {
    const { of, rewrap, wrap } = household();
    await rewrap("alice", ["alice"]);
    const wrapped = await wrap("alice", "mail");
    const { ring } = of("alice");
    await expect(ring.unwrap("bank", wrapped)).rejects.toMatchObject({ code: "Storage" });
    wrapped[wrapped.length - 1] = (wrapped.at(-1) ?? 0) ^ 1;
    await expect(ring.unwrap("mail", wrapped)).rejects.toMatchObject({ code: "Storage" });
  });
});

function rewrapWith(agent: DeviceAgent) {
  return agent.start(rewrapProtocol, {
    participants: { keeper: "alice", member: ["carol"] },
    params: { constitution: "" },
    inputs: { ring: new Keyring(memorySecrets()) },
  });
}
