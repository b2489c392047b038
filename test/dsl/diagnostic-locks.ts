/** What breaks the rules of locks. */
import type { Callee } from "../../dsl/model/global.ts";
import type { DiagnosticCase } from "./diagnostic-cases.ts";
import * as s from "./poll-steps.ts";

const yes = s.broadcast("Yes");
const no = s.broadcast("No");
const take = s.acquire("Take", "keys");
const give = s.release("Give", "keys");
/** A callee that one role plays alone. */
const alone: Callee = { ...s.sub, roles: { leader: "one" } };
const more = [s.broadcast("More"), s.again("Loop")];

const takesKeys: Callee = {
  ...s.sub,
  steps: [s.acquire("Take", "keys"), s.release("Give", "keys")],
};
const takesDoorsInside: Callee = {
  ...s.sub,
  steps: [
    s.acquire("Take", "keys"),
    s.acquire("Open", "doors"),
    s.release("Close", "doors"),
    s.release("Give", "keys"),
  ],
};

export const lockCases: readonly DiagnosticCase[] = [
  {
    code: "AURA1506",
    name: "a lock that is taken twice",
    global: s.poll("Take . Retake . Give", [take, s.acquire("Retake", "keys"), give]),
    says: "Retake: the lock 'keys' is held already. Take it once, or release it first, which lets another session take it in between. Also: Take.",
  },
  {
    code: "AURA1506",
    name: "a lock that is held, taken by what is called",
    global: s.poll("Take . Sub . Give", [
      s.acquire("Take", "keys"),
      s.call("Sub", { callee: takesKeys }),
      s.release("Give", "keys"),
    ]),
    says: "Sub: sub takes the lock 'keys', which is held here. Take it once, or release it before the call, which lets another session take it in between. Also: Take.",
  },
  {
    code: "AURA1507",
    name: "a lock that is not held",
    global: s.poll("Give", [give]),
    says: "Give: the lock 'keys' is not held here. Acquire it first on every path, and release it once.",
  },
  {
    code: "AURA1508",
    name: "a lock that is kept",
    global: s.poll("Take", [take]),
    says: "Take: the lock 'keys' is still held at the end. Release it on every path.",
  },
  {
    code: "AURA1509",
    name: "a lock that one branch gives back",
    global: s.poll("Take . { Yes . Give | No }", [
      take,
      s.choice("chair", { Yes: [yes, give], No: [no] }),
    ]),
    says: "Yes | No: the lock 'keys' is held after 'No' and not after 'Yes'. Release it in every branch, or once after the choice. Also: No, Yes.",
  },
  {
    code: "AURA1510",
    name: "an abort with a lock",
    global: s.poll("Take . abort", [take, s.abort()]),
    says: "abort: the session aborts while the lock 'keys' is held. Release it before abort. Also: Take.",
  },
  {
    code: "AURA1510",
    name: "a call that gives up with a lock",
    global: s.poll("Take . Sub . Give", [
      take,
      s.call("Sub", { callee: { ...s.sub, steps: [s.abort()] } }),
      give,
    ]),
    says: `Sub: sub can abort while the lock 'keys' is held. Call it before the lock is taken, if it does not need the lock; or write onAbort: "absent", and release the lock after it. Also: Take.`,
  },
  {
    code: "AURA1510",
    name: "a turn that loses a lock",
    global: s.poll("Take . rec Loop { Give . { More . Loop | Done } }", [
      take,
      s.rec("Loop", [give, s.choice("chair", { More: more, Done: [s.broadcast("Done")] })]),
    ]),
    says: "Loop: the loop repeats without the lock 'keys', which was held when the iteration began. Acquire it before again.",
  },
  {
    code: "AURA1511",
    name: "two blocks with one lock",
    global: s.poll("( Take . Give || Retake . Regive )", [
      s.parallel({
        Take: [take, give],
        Retake: [s.acquire("Retake", "keys"), s.release("Regive", "keys")],
      }),
    ]),
    says: "Retake: two blocks of 'Take || Retake' use the lock 'keys' concurrently. Take the lock around the parallel, or in one block only. Also: Give.",
  },
  {
    code: "AURA1512",
    name: "locks in two orders",
    global: s.poll("A . B . C . D . E . F . G . H", [
      s.acquire("A", "keys"),
      s.acquire("B", "doors"),
      s.release("C", "doors"),
      s.release("D", "keys"),
      s.acquire("E", "doors"),
      s.acquire("F", "keys"),
      s.release("G", "keys"),
      s.release("H", "doors"),
    ]),
    says: "F: the lock 'keys' is taken while 'doors' is held, but in the opposite order elsewhere. Take the locks in one order everywhere, so that two sessions cannot deadlock. Also: B.",
  },
  {
    code: "AURA1512",
    name: "locks in two orders, through a call",
    global: s.poll("A . Sub . B . C . D . E . F", [
      s.acquire("A", "doors"),
      s.call("Sub", { callee: takesKeys }),
      s.release("B", "doors"),
      s.acquire("C", "keys"),
      s.acquire("D", "doors"),
      s.release("E", "doors"),
      s.release("F", "keys"),
    ]),
    says: "D: the lock 'doors' is taken while 'keys' is held, but in the opposite order elsewhere. Take the locks in one order everywhere, so that two sessions cannot deadlock. Also: Sub.",
  },
  {
    code: "AURA1512",
    name: "locks in another order than what is called",
    global: s.poll("A . B . C . D . Sub", [
      s.acquire("A", "doors"),
      s.acquire("B", "keys"),
      s.release("C", "keys"),
      s.release("D", "doors"),
      s.call("Sub", { callee: takesDoorsInside }),
    ]),
    says: "Sub: the lock 'doors' is taken while 'keys' is held, but in the opposite order elsewhere. Take the locks in one order everywhere, so that two sessions cannot deadlock. Also: B.",
  },
  {
    code: "AURA1514",
    name: "a release by another holder",
    global: s.poll("Take . Give", [
      { ...take, roles: { leader: "chair", helper: "clerk" } },
      { ...give, roles: { leader: "clerk", helper: "chair" } },
    ]),
    says: "Give: 'chair' holds the lock 'keys', and 'clerk' releases it. Pass the same holder to the acquire and the release. Also: Take.",
  },
  {
    code: "AURA1515",
    name: "a role that acts before the lock is held",
    global: s.poll("Take . Work . Give", [take, s.local("Work", "clerk"), give]),
    says: "Work, role clerk: 'clerk' takes no part in acquiring the lock 'keys', so it can act in 'Work' before the lock is held. Send 'clerk' a message after the acquire, or move the step out of the critical section.",
  },
  {
    code: "AURA1513",
    name: "a taker that is not told of the release",
    global: s.poll("Take . Give", [take, { ...give, roles: { leader: "clerk", helper: "voter" } }]),
    says: "Give: 'chair' takes the lock 'keys', and takes no part in releasing it. Pass the same roles to the acquire and the release. Also: Take.",
  },
  {
    code: "AURA1513",
    name: "a releaser that never took",
    global: s.poll("Take . Give", [{ ...take, callee: alone, roles: { leader: "chair" } }, give]),
    says: "Give: 'voter' releases the lock 'keys', and took no part in taking it. Pass the same roles to the acquire and the release. Also: Take.",
  },
];
