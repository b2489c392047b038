/** What a device of an account does all day: every protocol that there is, with whoever is there. */
import { mkdirSync } from "node:fs";
import type { Home } from "../../../../hosts/device/index.ts";
import { ProtocolError } from "../../../../dsl/index.ts";
import type { Protocol } from "../../../../dsl/application/protocol.ts";
import type { Participants } from "../../../../dsl/model/role.ts";
import { secretSharing } from "../../../fixtures/protocols/secret-sharing/generated/secret-sharing.protocol.ts";
import { payment } from "../../../fixtures/protocols/payment/generated/payment.protocol.ts";
import { countProtocol } from "../../../../protocols/index.ts";
import { toHex } from "../../../../runtime/index.ts";
import type { Invitation, SessionRun } from "../../../../runtime/index.ts";
import { writeWhole } from "../../../../runtime/platform/files.ts";
import { nodeFiles } from "../../../../runtime/platform/node-files.ts";
import type { News } from "./messages.ts";

export type Tell = (news: News) => void;

export interface Chores {
  readonly home: Home;
  /** Where the results of sessions are saved. */
  readonly folder: string;
  readonly tell: Tell;
}

const mail = (context: number) => ({ application: "mail", context: `${context}` });

/** Takes part in what the others begin, and in what this device has begun before it died. */
export function help({ home, folder, tell }: Chores): void {
  const { agent, keeper } = home.account;
  const answer = async <Params, Who extends Participants, Brought, Result>(
    protocol: Protocol<Params, Who, Brought, Result>,
    join: (invitation: Invitation<Params, Who, Brought, Result>) => SessionRun<Result>,
    told?: (result: Result) => string,
  ): Promise<void> => {
    for await (const invitation of agent.invitations(protocol)) {
      const run = join(invitation);
      if (told !== undefined && invitation.from === home.id) tellValue(run, told, tell);
    }
  };
  const inputs = { keeper };
  const answers = [
    answer(countProtocol, (each) => agent.join(each, { inputs }), valueOf),
    answer(payment, (each) => agent.join(each, { inputs: { limit: 100 } })),
    answer(secretSharing, (each) =>
      agent.join(each, {
        // The dealer has forgotten its secret, and goes on with it.
        inputs: each.inputs ?? { secret: new Uint8Array(32) },
        save: (result) => keep(folder, each.session.id, result),
      }),
    ),
  ];
  for (const each of answers)
    each.catch((error: unknown) => tell({ kind: "fault", what: String(error) }));
}

const valueOf = ({ first }: { readonly first: number }): string => `value ${first}`;

function tellValue<Result>(
  { session, result }: SessionRun<Result>,
  told: (result: Result) => string,
  tell: Tell,
): void {
  const say = (value: Result): void =>
    tell({ kind: "mine", value: told(value), session: session.id });
  result.then(say, () => undefined);
}

/** The result of a session, which must not be lost. */
function keep(folder: string, session: string, secret: bigint): void {
  mkdirSync(`${folder}/results`, { recursive: true });
  writeWhole(nodeFiles, `${folder}/results`, session, new TextEncoder().encode(`${secret}`));
}

/** Makes the keys that the account's chores take. */
export async function found({ account, constitution }: Home): Promise<void> {
  const members = constitution.devices.map(({ id }) => id);
  await account.agent.whenSealable(members);
  for (const keyset of ["dkd", "sig"]) await account.makeKey(keyset, { members, threshold: 2 });
}

export async function derive({ account, constitution }: Home, context = 0): Promise<string> {
  const members = constitution.devices.map(({ id }) => id);
  return toHex((await account.derive(mail(context), members)).publicKey);
}

/** One chore, by chance. */
export function choreFor(
  chance: () => number,
  { home, folder, tell }: Chores,
): readonly [name: string, act: () => Promise<unknown>] {
  const { id: own, account, constitution } = home;
  const { agent, keeper } = account;
  const members = constitution.devices.map(({ id }) => id);
  const { quorum } = constitution;
  const threshold = 2 + Math.floor(chance() * (members.length - 1));
  const inputs = { keeper };
  const count = async (): Promise<void> => {
    const run = agent.start(countProtocol, {
      participants: { counter: own, voter: members },
      params: { relationship: "c0", quorum, tries: 3 },
      inputs,
    });
    tellValue(run, valueOf, tell);
    await run.result;
  };
  const lock = async (): Promise<void> => {
    const { token, release } = await account.lock("door", { lease: 20 });
    tell({ kind: "mine", value: `token ${token}`, session: `${own} ${process.pid} ${chance()}` });
    release();
  };
  const pay = () =>
    agent.start(payment, {
      participants: { treasurer: own, member: members },
      params: { bill: "the roof", amount: 90 },
      inputs: { limit: 100 },
    }).result;
  const share = () => {
    let session = "";
    const run = agent.start(secretSharing, {
      participants: { dealer: own, holder: members.filter((id) => id !== own) },
      params: { threshold: 2 },
      inputs: { secret: new Uint8Array(32).map(() => 1 + Math.floor(chance() * 15)) },
      save: (result) => keep(folder, session, result),
    });
    session = run.session.id;
    return run.result;
  };
  const all = [
    ["derive", () => derive(home, Math.floor(chance() * 3))],
    ["reshare", () => account.reshare("dkd", { members, threshold })],
    ["replace", () => account.replaceKey("dkd", { members, threshold })],
    ["count", count],
    ["lock", lock],
    ["pay", pay],
    ["share", share],
  ] as const;
  return all[Math.floor(chance() * all.length)] ?? all[0];
}

/** How a chore ended. Whatever is no ProtocolError is a mistake of ours. */
export async function endOf(act: () => Promise<unknown>, tell: Tell): Promise<string> {
  try {
    await act();
    return "done";
  } catch (error) {
    if (error instanceof ProtocolError) return `${error.code}: ${error.message}`;
    tell({ kind: "fault", what: error instanceof Error ? `${error.stack}` : String(error) });
    return "fault";
  }
}
