/** Advice for method names that users try on a chain and that are not verbs. The compiler and the generator share it. */

const race = "write a race as .parallel('A || B', blocks, { first: ROLE })";
const loop = "write a loop as .rec('Loop', { atMost: 3 }, (b) => …)";
const again = "start the next iteration with .again('Loop')";
const choice = "write a choice as .choice('A | B', { by: ROLE, branches })";
const receive = "write only the sender's step, with .send or .broadcast";
const end = "end the chain with .returns(label) or .returns('nothing')";
const parallel = "run blocks concurrently with .parallel('A || B', blocks)";

const advice = Object.freeze({
  first: race,
  race,
  loop,
  repeat: loop,
  while: loop,
  continue: again,
  branch: choice,
  choose: choice,
  if: choice,
  switch: choice,
  receive,
  on: receive,
  sleep: "sleep with .wait(label, { at: ROLE, epochs: '30s' })",
  all: parallel,
  fork: parallel,
  par: parallel,
  end,
  build: end,
  return: end,
} as const);

/** Returns what to write in place of the method `name`, if it is a known mistake. */
export function nonVerbAdvice(name: string): string | undefined {
  return Object.entries(advice).find(([each]) => each === name)?.[1];
}

/** The compiler's error message for the method `Name`. */
export type NotAVerb<Name extends keyof typeof advice> =
  `'${Name}' is not a verb: ${(typeof advice)[Name]}`;
