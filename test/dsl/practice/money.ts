/** Payments, and what is agreed on before them. */
import { sha256 } from "@noble/hashes/sha2.js";
import { concatBytes, utf8ToBytes } from "@noble/hashes/utils.js";
import {
  accepted,
  choreography,
  event,
  everyone,
  many,
  one,
  rejected,
  type,
  uncounted,
} from "../../../dsl/index.ts";
import { bytes, integer, record, text } from "../../../runtime/schema.ts";
import {
  Answered,
  Counted,
  Done,
  GaveUp,
  Named,
  Promised,
  Said,
  done,
  isAmong,
  isSame,
} from "./events.ts";

export const Spent = event("Spent", record({ what: text(), cents: integer({ min: 0 }) }), "device");
export const Bid = event("Bid", record({ cents: integer({ min: 0 }), salt: bytes(16) }), "device");

/** The buyer's money waits with a third until the goods are there, and the third rules where they differ. */
export const escrow = choreography("escrow", {
  roles: { buyer: one, seller: one, arbiter: one },
  session: "Deposit . Ship . { Accept | Dispute . Defend . Rule } . Payee",
  params: type<{ readonly cents: number }>(),
  device: type<{
    readonly isGood: () => boolean;
    readonly plead: () => string;
    readonly judge: (buyer: string, seller: string) => boolean;
  }>(),
  rerun: true,
  abort: GaveUp,
})
  .broadcast("Deposit", {
    by: "buyer",
    event: Counted,
    payload: ({ params }) => ({ number: params.cents }),
    accept: ({ number }, { params }) =>
      number === params.cents ? accepted : rejected("WrongSum", "it is not the price"),
    within: 10,
  })
  .broadcast("Ship", { by: "seller", event: Done, payload: done, within: 50 })
  .choice("Accept | Dispute", {
    by: "buyer",
    decide: ({ device }) => (device.isGood() ? "Accept" : "Dispute"),
    branches: {
      Accept: (b) => b.broadcast("Accept", { by: "buyer", event: Done, payload: done, within: 60 }),
      Dispute: (b) =>
        b
          .broadcast("Dispute", {
            by: "buyer",
            event: Said,
            payload: ({ device }) => ({ text: device.plead() }),
            within: 60,
          })
          .broadcast("Defend", {
            by: "seller",
            event: Said,
            payload: ({ device }) => ({ text: device.plead() }),
            within: 60,
          })
          .broadcast("Rule", {
            by: "arbiter",
            event: Answered,
            payload: ({ device, Dispute, Defend }) => ({
              yes: device.judge(Dispute.text, Defend.text),
            }),
            within: 60,
          }),
    },
  })
  .local("Payee", {
    at: everyone,
    action: ({ Rule, participants }) =>
      Rule?.yes === true ? participants.buyer : participants.seller,
  })
  .returns("Payee");

/** Any member proposes to spend; it is done once enough have approved, and nobody can approve for long. */
export const treasury = choreography("treasury", {
  roles: { member: many },
  session: "Propose . Approve* . Execute",
  params: type<{ readonly proposer: string; readonly cents: number; readonly approvals: number }>(),
  device: type<{ readonly approves: (cents: number) => boolean }>(),
  rerun: true,
  abort: GaveUp,
})
  .broadcast("Propose", {
    by: "member",
    only: ({ params }) => params.proposer,
    event: Counted,
    payload: ({ params }) => ({ number: params.cents }),
    within: 10,
  })
  .collect("Approve", {
    by: "member",
    event: Answered,
    payload: ({ device, Propose }) => ({ yes: device.approves(Propose.number) }),
    accept: ({ yes }) => (yes ? accepted : uncounted),
    atLeast: "approvals",
    within: 50,
  })
  .broadcast("Execute", {
    by: "member",
    only: ({ params }) => params.proposer,
    event: Counted,
    payload: ({ Propose }) => Propose,
    within: 60,
  })
  .returns("Execute");

/** Friends put in what they have spent, one after the other, and each knows at the end what it owes. */
export const sharedExpenses = choreography("shared-expenses", {
  roles: { friend: many },
  session: "rec Round { Spend . Sum . { Next . Round | Settle } }",
  params: {},
  device: type<{ readonly receipt: { readonly what: string; readonly cents: number } }>(),
  rerun: true,
  abort: GaveUp,
})
  .rec("Round", { atMost: 20, last: type<{ readonly Sum: number }>() }, (round) =>
    round
      .broadcast("Spend", {
        by: "friend",
        only: ({ participants, turn }) => participants.friend[turn] ?? "",
        event: Spent,
        payload: ({ device }) => device.receipt,
        within: 20,
      })
      .local("Sum", { at: everyone, action: ({ Spend, last }) => (last.Sum ?? 0) + Spend.cents })
      .choice("Next | Settle", {
        by: everyone,
        decide: ({ turn, participants }) =>
          turn + 1 < participants.friend.length ? "Next" : "Settle",
        branches: {
          Next: (b) => b.local("Next", { at: everyone, action: () => true }).again("Round"),
          Settle: (b) =>
            b.local("Settle", {
              at: everyone,
              action: ({ Sum, participants }) => Math.round(Sum / participants.friend.length),
            }),
        },
      }),
  )
  .returns("Settle");

/** Idle drivers answer; the rider picks one of them, who comes. */
export const rideHailing = choreography("ride-hailing", {
  roles: { rider: one, driver: many },
  session: "Hail . Offer*? . { Pick . Arrive . Fare | Nobody }",
  params: type<{ readonly from: string }>(),
  device: type<{ readonly isIdle: boolean; readonly minutes: number }>(),
  rerun: true,
  abort: GaveUp,
})
  .broadcast("Hail", {
    by: "rider",
    event: Said,
    payload: ({ params }) => ({ text: params.from }),
    within: 5,
  })
  .collect("Offer", {
    by: "driver",
    event: Counted,
    payload: ({ device }) => ({ number: device.isIdle ? device.minutes : -1 }),
    accept: ({ number }) => (number < 0 ? uncounted : accepted),
    atLeast: "all",
    within: 10,
    onTimeout: "absent",
  })
  .choice("Pick | Nobody", {
    by: "rider",
    decide: ({ Offer }) => (Offer.length > 0 ? "Pick" : "Nobody"),
    branches: {
      Pick: (b) =>
        b
          .broadcast("Pick", {
            by: "rider",
            event: Named,
            payload: ({ Offer }) => {
              const [first] = Offer.toSorted((x, y) => x.payload.number - y.payload.number);
              return { device: first?.author ?? "" };
            },
            accept: ({ device }, { participants }) => isAmong(participants.driver, device),
            within: 20,
          })
          .broadcast("Arrive", {
            by: "driver",
            only: ({ Pick }) => Pick.device,
            event: Done,
            payload: done,
            within: 40,
          })
          .broadcast("Fare", {
            by: "driver",
            only: ({ Pick }) => Pick.device,
            event: Counted,
            payload: ({ device }) => ({ number: 100 * device.minutes }),
            within: 60,
          }),
      Nobody: (b) => b.broadcast("Nobody", { by: "rider", event: Done, payload: done, within: 20 }),
    },
  })
  .returns("nothing");

/** Bids are sealed by a hash until all are there, and who does not open its own is out. */
export const sealedAuction = choreography("sealed-auction", {
  roles: { seller: one, bidder: many },
  session: "Seal{all p ∈ bidder} . Open*? . { Award | Unsold . abort } . Pay",
  params: {},
  device: type<{ readonly limit: number }>(),
  rerun: true,
  abort: GaveUp,
})
  .collect("Seal", {
    by: "bidder",
    event: Promised,
    payload: ({ device, entropy }) => ({
      hash: sha256(concatBytes(utf8ToBytes(`${device.limit} `), entropy("salt")(16))),
    }),
    atLeast: "all",
    within: 20,
  })
  .collect("Open", {
    by: "bidder",
    event: Bid,
    payload: ({ device, entropy }) => ({ cents: device.limit, salt: entropy("salt")(16) }),
    accept: ({ cents, salt }, { earlier }) => {
      const hash = sha256(concatBytes(utf8ToBytes(`${cents} `), salt));
      const sealed = earlier("Seal");
      return sealed !== undefined && isSame(sealed.hash, hash)
        ? accepted
        : rejected("OtherBid", "it is not what was sealed");
    },
    atLeast: "all",
    within: 20,
    onTimeout: "absent",
  })
  .choice("Award | Unsold", {
    by: "seller",
    decide: ({ Open }) => (Open.length > 0 ? "Award" : "Unsold"),
    branches: {
      Award: (sale) =>
        sale.broadcast("Award", {
          by: "seller",
          event: Named,
          payload: ({ Open }) => {
            const [best] = Open.toSorted((a, b) => b.payload.cents - a.payload.cents);
            return { device: best?.author ?? "" };
          },
          accept: ({ device }, { participants }) => isAmong(participants.bidder, device),
          within: 40,
        }),
      Unsold: (b) =>
        b
          .broadcast("Unsold", { by: "seller", within: 40 })
          .abort("abort", { by: "seller", reason: "no bid was opened", within: 20 }),
    },
  })
  .broadcast("Pay", {
    by: "bidder",
    only: ({ Award }) => Award.device,
    event: Counted,
    payload: ({ device }) => ({ number: device.limit }),
    within: 20,
  })
  .returns("Pay");
