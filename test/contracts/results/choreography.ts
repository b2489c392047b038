/** Contracts with private results. */
import { z } from "zod";
import { accepted, choreography, everyone, many, one, rejected, type } from "../../../dsl/index.ts";
import { secret } from "../../../runtime/schema.ts";

/** The host hands the guest a door code, which the platform must not learn. */
export const handover = choreography("handover", {
  roles: { platform: one, guest: one, host: one },
  session: "Code . Door . Rate . Fee",
  within: "7d",
  sealed: false,
})
  .send("Code", { by: "host", to: "guest", schema: secret(z.string()), sealed: true })
  .local("Door", { at: "guest", result: type<string>() })
  .send("Rate", { by: "host", to: "platform", schema: z.int() })
  .local("Fee", { at: "platform", result: type<number>() })
  .returns({ guest: "Door", platform: "Fee" });

export const stay = choreography("stay", {
  roles: { platform: one, guest: one, host: one },
  session: "Keys . Leave . Note",
  within: "7d",
})
  .call("Keys", {
    choreography: handover,
    roles: { platform: "platform", guest: "guest", host: "host" },
    params: () => ({}),
  })
  .broadcast("Leave", { by: "host", schema: z.int() })
  .local("Note", { at: "guest", action: ({ Keys, Leave }) => `${Keys} until ${Leave}` })
  .returns({ guest: "Note", platform: "Keys" });

export const password = choreography("password", {
  roles: { vault: one, user: one },
  session: "Word",
  within: "1m",
})
  .send("Word", { by: "vault", to: "user", schema: secret(z.string()), sealed: true })
  .returns({ user: "Word" });

/** Each player keeps its own card. The dealer is named last. */
export const deal = choreography("deal", {
  roles: { dealer: one, table: one, player: many },
  session: "Card . Rest",
  within: "1m",
})
  .send("Card", { by: "dealer", to: "player", schema: z.string(), sealed: true })
  .local("Rest", { at: "dealer", action: () => 50 })
  .returns({ player: "Card", dealer: "Rest" });

export const quote = choreography("quote", {
  roles: { buyer: one, seller: one },
  session: "{ Price | None } . Margin",
  within: "1m",
})
  .choice("Price | None", {
    by: "seller",
    branches: {
      Price: (b) => b.send("Price", { by: "seller", to: "buyer", schema: z.int() }),
      None: (b) => b.send("None", { by: "seller", to: "buyer" }),
    },
  })
  .local("Margin", { at: "seller", action: ({ self }) => `margin of ${self}` })
  .returns({ buyer: "Price", seller: "Margin" });

export const tender = choreography("tender", {
  roles: { buyer: one, seller: many },
  session: "Quotes*",
  within: "1m",
  sealed: false,
})
  .call("Quotes", {
    choreography: quote,
    roles: { buyer: "buyer", seller: "seller" },
    params: () => ({}),
    each: "seller",
    atLeast: "all",
    within: "10m",
  })
  .returns({ buyer: "Quotes", seller: "Quotes" });

export const promise = choreography("promise", {
  roles: { maker: one, keeper: one },
  session: "Word",
  within: "1m",
})
  .send("Word", { by: "maker", to: "keeper", schema: z.int() })
  .returns({ keeper: "Word" });

export const computedPromise = choreography("computed-promise", {
  roles: { maker: one, keeper: one },
  session: "Word . Double . Kept",
  within: "1m",
})
  .broadcast("Word", { by: "maker", schema: z.int() })
  .local("Double", { at: everyone, action: ({ Word }) => 2 * Word })
  .local("Kept", { at: "keeper", action: ({ Double }) => Double / 2 })
  .returns({ keeper: "Kept" });

export const kept = (deed: number, word: number) =>
  deed === word ? accepted : rejected("Broken", "not as promised");

/** The keeper checks one message against each private result. */
export const deeds = choreography("deeds", {
  roles: { maker: one, keeper: one },
  session: "Plain . Computed . First . Second",
  within: "1m",
})
  .call("Plain", {
    choreography: promise,
    roles: { maker: "maker", keeper: "keeper" },
    params: () => ({}),
  })
  .call("Computed", {
    choreography: computedPromise,
    roles: { maker: "maker", keeper: "keeper" },
    params: () => ({}),
  })
  .send("First", {
    by: "maker",
    to: "keeper",
    schema: z.int(),
    accept: (deed, { Plain }) => kept(deed, Plain),
  })
  .send("Second", {
    by: "maker",
    to: "keeper",
    schema: z.int(),
    accept: (deed, { Computed }) => kept(deed, Computed),
  })
  .returns("nothing");

/** The family is named first, and either role can be the last to finish. */
export const ballot = choreography("ballot", {
  roles: { clerk: one, voter: many },
  session: "Vote* . Closed . Stub . Filed",
  within: "7d",
})
  .collect("Vote", { by: "voter", atLeast: 2, schema: z.int() })
  .broadcast("Closed", { by: "clerk", schema: z.int(), payload: () => 1 })
  .local("Stub", { at: "voter", result: z.string() })
  .local("Filed", { at: "clerk", result: z.number() })
  .returns({ voter: "Stub", clerk: "Filed" });
