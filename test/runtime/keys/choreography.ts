/** Protocols that use the key `vault`. */
import * as z from "zod";
import { accepted, choreography, everyone, many, one, rejected, type } from "../../../dsl/index.ts";

/** The holders compute privately, contribute, and then only wait. */
export const contribute = choreography("contribute", {
  roles: { reader: one, holder: many },
  session: "Go . Own . Part* . Done",
  keys: ["vault"],
  within: "1d",
})
  .broadcast("Go", { by: "reader" })
  .local("Own", { at: "holder", result: type<unknown>() })
  .collect("Part", {
    by: "holder",
    schema: z.unknown(),
    atLeast: ({ keys }) => keys.vault.publicPackage.threshold,
  })
  .broadcast("Done", { by: "reader", schema: z.string() })
  .returns("Done");

export const pair = choreography("pair", {
  roles: { left: one, right: one },
  session: "Give . Take",
  keys: ["vault"],
  within: "1d",
})
  .send("Give", { by: "left", to: "right", schema: z.unknown(), sealed: true, once: true })
  .broadcast("Take", { by: "right", schema: z.int() })
  .returns("Take");

export const undone = choreography("undone", {
  roles: { left: one, right: one },
  session: "Give . Take",
  keys: ["vault"],
  within: "1d",
})
  .send("Give", {
    by: "left",
    to: "right",
    schema: z.int(),
    payload: () => 1,
    once: true,
    undo: ({ keys }) => void keys.vault.share,
  })
  .broadcast("Take", { by: "right", schema: z.int() })
  .returns("Take");

/** Runs one session for each holder. */
export const separately = choreography("separately", {
  roles: { reader: one, holder: many },
  session: "Go . Ask*",
  keys: ["vault"],
  within: "1d",
  sealed: false,
})
  .broadcast("Go", { by: "reader" })
  .call("Ask", {
    choreography: pair,
    roles: { left: "holder", right: "reader" },
    each: "holder",
    atLeast: 2,
    within: "3d",
    params: () => ({}),
  })
  .returns("nothing");

export const numbers = choreography("numbers", {
  roles: { holder: many },
  session: "Number* . Sum",
  keys: ["vault"],
  within: "1d",
})
  .collect("Number", {
    by: "holder",
    schema: z.int(),
    atLeast: ({ keys }) => keys.vault.publicPackage.members.length,
    payload: ({ keys, self }) =>
      keys.vault.share.length === 32 ? keys.vault.memberNumber(self) : 0,
    accept: (number, { keys, author }) =>
      number === keys.vault.memberNumber(author)
        ? accepted
        : rejected("WrongNumber", "not its own"),
  })
  .local("Sum", {
    at: everyone,
    combines: "Number",
    action: ({ Number }) => Number.reduce((sum, { payload }) => sum + payload, 0),
  })
  .returns("Sum");

/** Reads the public package in each kind of function that all devices run. */
export const everywhere = choreography("everywhere", {
  roles: { holder: many },
  session: "Pause . Threshold . Numbers . First",
  keys: ["vault", "spare"],
  within: ({ keys }) => 100 * keys.spare.publicPackage.threshold,
})
  .wait("Pause", {
    at: everyone,
    until: ({ keys }) => new Date(1000 * keys.vault.publicPackage.threshold),
  })
  .local("Threshold", { at: everyone, action: ({ keys }) => keys.vault.publicPackage.threshold })
  .call("Numbers", { choreography: numbers, roles: { holder: "holder" }, params: () => ({}) })
  .broadcast("First", {
    by: "holder",
    only: ({ keys, participants }) => participants.holder.find(keys.vault.isHolder) ?? "",
    schema: z.string(),
    payload: ({ self, Threshold, Numbers }) => `${self} ${Threshold} ${Numbers}`,
  })
  .returns("First");

/** Reads a share at `everyone`, in a way that neither the compiler nor the generator can see. */
export const unblinding = choreography("unblinding", {
  roles: { holder: many },
  session: "Part* . Open",
  keys: ["vault"],
  within: "1d",
})
  .collect("Part", { by: "holder", schema: z.int(), payload: () => 1, atLeast: 2 })
  .local("Open", {
    at: everyone,
    combines: "Part",
    unblinds: true,
    action: ({ keys }) => typeof Reflect.get(keys.vault, "share"),
  })
  .returns("Open");

export const keyless = choreography("keyless", {
  roles: { holder: one },
  session: "Go",
  device: type<{ key: unknown }>(),
  rerun: true,
  within: "1d",
})
  .broadcast("Go", { by: "holder" })
  .returns("nothing");
