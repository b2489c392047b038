/** Knowledge: a role uses what it knows, and decides for others by what all agree on. */
import { expectAssignable, expectError, expectNotAssignable, expectType } from "tsd";
import { everyone } from "../../dsl/index.ts";
import type { Agreed, Collected, View } from "../../dsl/index.ts";
import type { AccountMember, LockGrant } from "../../dsl/types.ts";
import { Reply, answered, answeredByAll, asked, open, totalled } from "./events.ts";
import type { Answer, Question } from "./events.ts";

const reply = { by: "answerer", event: Reply, atLeast: 1, within: 1 } as const;
const publish = { by: "asker", event: Reply, within: 1 } as const;

// What a step made known, later steps see, under its label.
asked.collect("Answer", {
  ...reply,
  payload: ({ Question: question, params, self, participants }) => {
    expectType<Agreed<Question>>(question);
    expectType<string>(params.topic);
    expectType<string>(self);
    expectType<string>(participants.asker);
    expectType<readonly string[]>(participants.answerer);
    return { votes: 1 };
  },
});

// One role reads the account and the clock: another device may have heard of more.
asked.collect("Answer", {
  ...reply,
  payload: ({ account, epoch }) => {
    expectType<readonly AccountMember[]>(account.members);
    expectType<LockGrant | undefined>(account.lock("resharing"));
    return { votes: account.counter("invitations") + epoch };
  },
});

// A value that a later step makes is not known yet.
expectError(
  open.broadcast("Question", { ...publish, payload: ({ Answer: later }) => ({ text: "" }) }),
);
expectError(asked.collect("Answer", { ...reply, payload: ({ Total }) => ({ votes: Total }) }));

// What one role computed, the others do not know.
totalled.broadcast("Publish", { ...publish, payload: ({ Total }) => ({ votes: Total }) });
expectError(
  totalled.broadcast("Publish", {
    ...publish,
    payload: () => ({ votes: 1 }),
    accept: (_, { Total }) => ({ accepted: true }),
  }),
);

// M of N gives a View; all of N gives what everyone agrees on.
answered.local("Total", {
  at: "asker",
  action: ({ Answer: answers }) => {
    expectType<View<Collected<Answer>>>(answers);
    return answers.length;
  },
});
answeredByAll.local("Total", {
  at: everyone,
  action: ({ Answer: answers }) => {
    expectType<Agreed<Collected<Answer>>>(answers);
    return answers.length;
  },
});

// A View is no result, and nothing is computed from one at everyone, unless it combines a quorum.
const end = (votes: number) => ({ ...publish, payload: () => ({ votes }) });
const combined = answered.local("Total", {
  at: everyone,
  action: ({ Answer: a }) => a.length,
  combines: "Answer",
});
const agreed = answeredByAll.local("Total", { at: everyone, action: ({ Answer: a }) => a.length });
combined.broadcast("Publish", end(1)).returns("Total");
agreed.broadcast("Publish", end(1)).returns("Total");
agreed.broadcast("Publish", end(1)).returns("Answer");
expectError(answered.local("Total", { at: everyone, action: ({ Answer: a }) => a.length }));
expectError(
  answered.local("Total", { at: everyone, action: (c) => (c.Answer === undefined ? 1 : 0) }),
);
expectError(combined.broadcast("Publish", end(1)).returns("Answer"));

// What else everyone computes there is agreed on, whatever Views there are.
const fixed = answered.local("Total", { at: everyone, action: ({ Question: q }) => q.text });
fixed.broadcast("Publish", {
  ...end(1),
  accept: (_, { Total }) => {
    expectType<Agreed<string>>(Total);
    return { accepted: true };
  },
});
fixed.broadcast("Publish", end(1)).returns("Total");

// What everyone computes alike, is computed from nothing that a single device has.
answeredByAll.local("Total", { at: everyone, action: ({ params }) => params.quorum });
answeredByAll.local("Total", { at: "asker", action: ({ self }) => self });
expectError(answeredByAll.local("Total", { at: everyone, action: ({ self }) => self }));
expectError(answeredByAll.local("Total", { at: everyone, action: ({ device }) => device }));
expectError(answeredByAll.local("Total", { at: everyone, action: ({ account }) => account }));
expectError(answeredByAll.local("Total", { at: everyone, action: ({ epoch }) => epoch }));
expectError(answeredByAll.local("Total", { at: everyone, action: ({ entropy }) => entropy("x") }));

// Nor what combines a quorum, unless it says that what a device has for itself cancels out.
const combining = { at: everyone, combines: "Answer" } as const;
expectError(answered.local("Total", { ...combining, action: ({ self }) => self }));
answered.local("Total", { ...combining, unblinds: true, action: ({ self }) => self });
expectError(answered.local("Total", { at: everyone, unblinds: true, action: () => 1 }));
expectError(answered.local("Total", { ...combining, at: "asker", action: () => 1 }));

// What one device computes is one value, whatever it was computed from.
totalled.broadcast("Publish", {
  ...publish,
  payload: ({ Total }) => {
    expectType<Agreed<number>>(Total);
    return { votes: Total };
  },
});

// What a member of a family computes for itself is no result either: each has its own.
const own = answeredByAll.local("Total", { at: "answerer", action: () => 1 });
expectError(own.broadcast("Publish", end(1)).returns("Total"));

// A result is known to everyone.
expectError(totalled.broadcast("Publish", end(1)).returns("Total"));
expectError(totalled.broadcast("Publish", end(1)).returns("Nothing"));

// Only a collect that is known can be combined.
expectError(answered.local("Total", { at: everyone, action: () => 1, combines: "Publish" }));

// The marks keep apart in the author's own functions, and both can be read as plain values.
declare const view: View<readonly number[]>;
declare const agreement: Agreed<readonly number[]>;
expectNotAssignable<Agreed<readonly number[]>>(view);
expectNotAssignable<View<readonly number[]>>(agreement);
expectNotAssignable<Agreed<readonly number[]>>([1]);
expectAssignable<readonly number[]>(view);
expectAssignable<readonly number[]>(agreement);

// What may be no value stays so; and no value is not one that fits everywhere.
declare const perhaps: Agreed<string | undefined>;
declare const none: Agreed<undefined>;
declare const noneHere: View<null>;
expectNotAssignable<string>(perhaps);
expectNotAssignable<string>(none);
expectNotAssignable<string>(noneHere);
expectAssignable<string | undefined>(perhaps);

// A pin makes a View agreed: everyone knows the contributions, and not their hashes.
const pin = { by: "asker", pins: "Answer", within: 1 } as const;
const pinned = answered.broadcast("Total", pin);
pinned.broadcast("Publish", {
  ...publish,
  payload: ({ Total }) => {
    expectType<Agreed<Collected<Answer>>>(Total);
    return { votes: Total.length };
  },
});

// It names what is a View of everyone's, and has no event or payload of the author's.
expectError(answered.broadcast("Total", { ...pin, pins: "Question" }));
expectError(answered.broadcast("Total", { ...pin, pins: "Later" }));
expectError(answeredByAll.broadcast("Total", pin));
expectError(answered.broadcast("Total", { ...pin, event: Reply }));
expectError(answered.broadcast("Total", { ...pin, payload: () => ({ votes: 1 }) }));
expectError(answered.broadcast("Total", { by: "asker", within: 1, payload: () => ["hash"] }));
expectError(answered.collect("Total", { ...reply, ...pin, payload: () => ({ votes: 1 }) }));
