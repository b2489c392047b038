/** What devices show each other without giving it away. */
import { ristretto255 } from "@noble/curves/ed25519.js";
import { sha256 } from "@noble/hashes/sha2.js";
import {
  accepted,
  choreography,
  event,
  everyone,
  many,
  one,
  rejected,
  type,
} from "../../../dsl/index.ts";
import { bytes, record } from "../../../runtime/schema.ts";
import { Done, GaveUp, Promised, Showed, done, isSame } from "./events.ts";

export const { Point } = ristretto255;

/** Nobody can choose the coin: each adds a number that it had promised before it saw the others'. */
export const sharedCoin = choreography("shared-coin", {
  roles: { player: many },
  session: "Promise* . Show* . Coin",
  params: {},
  abort: GaveUp,
})
  .collect("Promise", {
    by: "player",
    event: Promised,
    payload: ({ entropy }) => ({ hash: sha256(entropy("coin")(32)) }),
    atLeast: "all",
    within: 20,
  })
  .collect("Show", {
    by: "player",
    event: Showed,
    payload: ({ entropy }) => ({ bytes: entropy("coin")(32) }),
    accept: ({ bytes: shown }, { earlier }) => {
      const hash = earlier("Promise")?.hash;
      return hash !== undefined && isSame(sha256(shown), hash)
        ? accepted
        : rejected("OtherNumber", "it is not what was promised");
    },
    atLeast: "all",
    within: 20,
  })
  .local("Coin", {
    at: everyone,
    action: ({ Show }) =>
      Show.reduce((sum, { payload }) => sum + (payload.bytes[0] ?? 0), 0) % 2 === 0
        ? "heads"
        : "tails",
  })
  .returns("Coin");

export const Paired = event("Paired", record({ ours: bytes(32), yours: bytes(32) }), "device");

/** Needham and Schroeder's protocol with Lowe's correction (1996): each shows the other its own number. */
export const needhamSchroederLowe = choreography("needham-schroeder-lowe", {
  roles: { initiator: one, responder: one },
  session: "Hello . Challenge . Answer . Key",
  params: {},
  abort: GaveUp,
})
  .send("Hello", {
    by: "initiator",
    to: "responder",
    event: Showed,
    payload: ({ entropy }) => ({ bytes: entropy("number")(32) }),
    sealed: true,
    within: 10,
  })
  .send("Challenge", {
    by: "responder",
    to: "initiator",
    event: Paired,
    payload: ({ entropy, Hello }) => ({ ours: entropy("number")(32), yours: Hello.bytes }),
    accept: ({ yours }, { Hello }) =>
      isSame(yours, Hello.bytes) ? accepted : rejected("OtherNumber", "it is an answer to another"),
    sealed: true,
    within: 20,
  })
  .send("Answer", {
    by: "initiator",
    to: "responder",
    event: Showed,
    payload: ({ Challenge }) => ({ bytes: Challenge.ours }),
    accept: ({ bytes: shown }, { Challenge }) =>
      isSame(shown, Challenge.ours) ? accepted : rejected("OtherNumber", "it is another's"),
    sealed: true,
    within: 20,
  })
  .local("Key", {
    at: everyone,
    action: ({ Hello, Challenge }) => sha256(new Uint8Array([...Hello.bytes, ...Challenge.ours])),
  })
  .returns("Key");

export const scalarOf = (random: Uint8Array): bigint =>
  Point.Fn.create(Point.Fn.fromBytes(random, true));

export function isPoint(encoded: Uint8Array): boolean {
  try {
    Point.fromBytes(encoded);
    return true;
  } catch {
    return false;
  }
}

/** Schnorr's identification (1989), in rounds: the prover knows the logarithm of its public key. */
export const identification = choreography("identification", {
  roles: { prover: one, verifier: one },
  session: "rec Round { Commit . Challenge . Response . { More . Round | Convinced } }",
  params: type<{ readonly publicKey: Uint8Array; readonly rounds: number }>(),
  device: type<{ readonly secret: Uint8Array }>(),
  rerun: true,
  abort: GaveUp,
})
  .rec("Round", { atMost: "rounds" }, (round) =>
    round
      .send("Commit", {
        by: "prover",
        to: "verifier",
        event: Showed,
        payload: ({ entropy }) => ({
          bytes: Point.BASE.multiply(scalarOf(entropy("nonce")(32))).toBytes(),
        }),
        accept: ({ bytes: point }) =>
          isPoint(point) ? accepted : rejected("BadPoint", "it is not a point"),
        within: 10,
      })
      .send("Challenge", {
        by: "verifier",
        to: "prover",
        event: Showed,
        payload: ({ entropy }) => ({
          bytes: Point.Fn.toBytes(scalarOf(entropy("challenge")(32))),
        }),
        within: 20,
      })
      .send("Response", {
        by: "prover",
        to: "verifier",
        event: Showed,
        payload: ({ device, entropy, Challenge }) => {
          const product = Point.Fn.mul(scalarOf(Challenge.bytes), scalarOf(device.secret));
          return { bytes: Point.Fn.toBytes(Point.Fn.add(scalarOf(entropy("nonce")(32)), product)) };
        },
        accept: ({ bytes: response }, { Commit, Challenge, params }) => {
          const key = Point.fromBytes(params.publicKey).multiply(scalarOf(Challenge.bytes));
          const holds = Point.BASE.multiply(scalarOf(response)).equals(
            Point.fromBytes(Commit.bytes).add(key),
          );
          return holds ? accepted : rejected("BadProof", "the equation does not hold");
        },
        within: 20,
      })
      .choice("More | Convinced", {
        by: "verifier",
        decide: ({ turn, params }) => (turn + 1 < params.rounds ? "More" : "Convinced"),
        branches: {
          More: (b) =>
            b
              .broadcast("More", { by: "verifier", event: Done, payload: done, within: 20 })
              .again("Round"),
          Convinced: (b) =>
            b.broadcast("Convinced", { by: "verifier", event: Done, payload: done, within: 20 }),
        },
      }),
  )
  .returns("Convinced");
