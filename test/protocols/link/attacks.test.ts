/** A link key's shares are used on the keys of accounts that their devices approve of, and on nothing else. */
import { describe, expect, it } from "vitest";
import { accepted, rejected } from "../../../dsl/index.ts";
import { aboutKey } from "../../../protocols/index.ts";
import { linkScripts } from "../../../protocols/link/index.ts";
import type { EvaluateLink, Link, LinkDevice, Linking } from "../../../protocols/index.ts";
import type { LinkRequest } from "../../../protocols/link/context.ts";
import { ask } from "../../../protocols/link/actions/coordinator.ts";
import type { LinkContext } from "../../../protocols/link/context.ts";
import type { Script } from "../../../dsl/projection/script.ts";
import { baseElement } from "../../../runtime/crypto/ristretto.ts";
import { openSession } from "../../../runtime/index.ts";
import {
  errorOf,
  found,
  outcomeOf,
  sealingKeysOf,
  stageOf,
  untilOver,
} from "../../runtime/stage.ts";
import type { Ending } from "../../runtime/stage.ts";
import { leaksOf } from "../leaks.ts";
import { lying } from "../lying.ts";
import { requestFor, sideFor, willing } from "./scene.ts";
import type { Side } from "./scene.ts";

const names = ["alice", "bob", "carol"];
const own = sideFor("a", names, 2);
const peer = sideFor("b", ["peer"], 1);
const { coordinator, participant } = linkScripts;

interface Cast {
  /** How alice coordinates. */
  readonly coordinator?: Script;
  readonly request?: Partial<LinkRequest>;
  /** How bob takes part. */
  readonly bob?: Script;
  /** @param heard waits for what another device's share made of the key */
  readonly inputs?: (id: string, heard: (author: string) => Promise<void>) => Partial<LinkDevice>;
  readonly side?: Side;
}

async function run({ side = own, inputs = () => ({}), ...cast }: Cast = {}) {
  const stage = stageOf(3);
  const { key } = side;
  const session = openSession({
    roster: stage.roster,
    script: coordinator,
    nonce: new Uint8Array(16),
    params: aboutKey(key.publicPackage),
    sealingKeys: sealingKeysOf(stage),
    participants: { coordinator: "alice", participant: names },
  });
  const ledger = stage.ledger("alice");
  const heard = async (author: string): Promise<void> => {
    const slot = { session: session.id, step: "Evaluate", authors: [author] };
    while (ledger.events(slot).length === 0) {
      await new Promise((resolve) => setImmediate(resolve));
    }
  };
  const saved: Link[] = [];
  const request = { ...requestFor(side, peer, (link) => void saved.push(link)), ...cast.request };
  const play = (device: string, script: Script): Promise<Ending> => {
    const brought = { ...willing, key: key.shareOf(device), request, ...inputs(device, heard) };
    return stage.play({ script, scripts: linkScripts, session, device, inputs: brought });
  };
  const running = [
    play("alice", cast.coordinator ?? coordinator),
    ...names.map((id) => play(id, id === "bob" ? (cast.bob ?? participant) : participant)),
  ];
  await untilOver(stage);
  const [asking, alice, bob, carol] = (await Promise.all(running)).map(found);
  const users = ledger
    .events({ session: session.id, step: "Evaluate" })
    .map(({ author }) => author);
  return { stage, session, saved, users, asking, alice, bob, carol };
}

describe("a coordinator that wants the shares used", () => {
  /** It says what an honest one would say whose request is this. */
  const asking = (request: Partial<LinkRequest>, step: "Ask" | "Describe"): Script =>
    lying(coordinator, step, (honest: object, context: LinkContext) => {
      const device = { ...context.device, request: { ...context.device.request, ...request } };
      const { offer } = device.request;
      return step === "Ask"
        ? ask({ ...context, device: device as LinkDevice })
        : { ...honest, offer };
    });
  const { offer } = peer;
  const elsewhere = peer.sign({ ...offer, linkKey: offer.ephemeral });

  it.each<[string, string, Script]>([
    ["on another element than that of the offer", "BadBlind", asking({ offer: elsewhere }, "Ask")],
    [
      "on one of its choice, with a proof of zeros",
      "BadBlind",
      lying(coordinator, "Ask", () => ({ element: baseElement, proof: new Uint8Array(64) })),
    ],
    [
      "on a key that nobody signed",
      "BadOffer",
      asking({ offer: { ...offer, linkKey: offer.ephemeral } }, "Describe"),
    ],
    [
      "on the account's own key",
      "BadOffer",
      asking({ offer: peer.sign({ ...offer, account: own.offer.account }) }, "Describe"),
    ],
    [
      "on the identity",
      "BadOffer",
      asking({ offer: peer.sign({ ...offer, linkKey: new Uint8Array(32) }) }, "Describe"),
    ],
    [
      "with an ephemeral key that is no element",
      "BadOffer",
      asking(
        { offer: peer.sign({ ...offer, ephemeral: new Uint8Array(32).fill(255) }) },
        "Describe",
      ),
    ],
  ])("%s is blamed, and no share is used", async (_, reason, script) => {
    const { bob, carol, users } = await run({ coordinator: script });
    for (const ending of [bob, carol]) {
      const error = errorOf(ending);
      expect(error).toMatchObject({ code: "Rejected", where: { step: "Describe" } });
      expect(error.blamed).toMatchObject([{ device: "alice", reason }]);
    }
    expect(users).toEqual([]);
  });
});

it("an honest coordinator does not even ask with an offer that does not hold", async () => {
  const changed = { ...peer.offer, until: peer.offer.until + 1 };
  const { asking, users } = await run({ request: { offer: changed } });
  const what = "the offer is not signed by its account's group key";
  expect(errorOf(asking)).toMatchObject({ code: "InvalidInput", what, blamed: [] });
  expect(users).toEqual([]);
});

describe("a device's policy", () => {
  it("is shown with whom, before the share is used, and can refuse", async () => {
    const shown: Linking[] = [];
    const approve = (linking: Linking) => {
      shown.push(linking);
      return rejected("Unknown", "nobody that I know");
    };
    const inputs = (id: string) => (id === "bob" ? { approve } : {});
    const { session, bob, carol, users, saved } = await run({ inputs });
    expect(shown).toEqual([
      {
        peer: peer.offer.account,
        groupKey: peer.groupKey,
        coordinator: "alice",
        session: session.id,
        epoch: 0,
      },
    ]);
    expect(errorOf(bob)).toMatchObject({ code: "Rejected", where: { step: "Approve" } });
    expect(outcomeOf(carol).blamed).toEqual([]);
    expect(users.toSorted()).toEqual(["alice", "carol"]);
    expect(saved).toHaveLength(1);
  });

  it("is not asked about an offer that has run out", async () => {
    const late = {
      now: () => peer.offer.until,
      approve: () => {
        throw new Error("it was asked");
      },
    };
    const { bob, carol, users } = await run({ inputs: () => late });
    for (const ending of [bob, carol])
      expect(errorOf(ending)).toMatchObject({ where: { step: "Approve" }, blamed: [] });
    expect(errorOf(bob).what).toContain("Expired");
    expect(users).toEqual([]);
  });
});

it("a participant that uses another share is blamed, and the link is made without it", async () => {
  const wrong = lying(participant, "Evaluate", (honest: EvaluateLink) => ({
    ...honest,
    element: baseElement,
  }));
  const inputs: Cast["inputs"] = (id, heard) => {
    // The others are enough: so they wait until he has said it.
    const approve = async () => {
      await heard("bob");
      return accepted;
    };
    return id === "bob" ? {} : { approve };
  };
  const { asking, saved } = await run({ bob: wrong, inputs });
  expect(outcomeOf(asking).blamed).toMatchObject([{ device: "bob", reason: "BadProof" }]);
  const { saved: honest } = await run();
  expect(saved).toEqual(honest);
});

it("a key that is there for something else is not used", async () => {
  const { key } = own;
  const publicPackage = { ...key.publicPackage, keyset: "dkd" };
  const shareOf = (id: string) => ({ ...key.shareOf(id), publicPackage });
  const { asking, users } = await run({ side: { ...own, key: { publicPackage, shareOf } } });
  expect(errorOf(asking).what).toBe("the key set 'dkd' cannot be used for links");
  expect(users).toEqual([]);
});

it("neither the secret nor with whom is on the ledger, or in what devices report", async () => {
  const { stage, session, saved } = await run();
  const { secret, expected } = found(saved[0]);
  const places = [
    ...stage
      .ledger("alice")
      .events({ session: session.id })
      .map(({ bytes }) => bytes),
    ...stage.notices,
  ];
  const { linkKey, ephemeral } = peer.offer;
  const account = new TextEncoder().encode(peer.offer.account);
  const secrets = { secret, expected, account, linkKey, ephemeral, own: own.ephemeral };
  expect(leaksOf(places, secrets)).toEqual([]);
  expect(leaksOf([...places, { linkKey }], secrets)).toEqual(["linkKey"]);
});
