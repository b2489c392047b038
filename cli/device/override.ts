/**
 * Commands for the manual override, which removes lost devices when too few remain to vote. The
 * other members must then adopt the new *roster*, the account's id and membership. It is passed in
 * a file, because it is too long for a terminal's input line.
 */
import { readFileSync, writeFileSync } from "node:fs";
import { resolve } from "node:path";
import { errorMessage } from "../../dsl/support/built-ins.ts";
import { ProtocolError } from "../../dsl/errors/errors.ts";
import { changedByHand, codeOf, encodeRoster, readRoster } from "../../runtime/index.ts";
import type { CommandContext, Commands } from "./command.ts";
import { kindInWords } from "./status.ts";

const UNCHANGED = "Nothing was changed.";

export function overrideCommands(context: CommandContext): Commands {
  const { home, print, ask, cwd } = context;
  return {
    override: {
      usage: "<device> [more]",
      summary:
        "remove lost devices without a quorum; every other member must then adopt the roster",
      run: ({ words, signal }) => override(context, words, signal),
    },
    roster: {
      usage: "<file>",
      summary: "save the membership in a new file, for adopt",
      run: ({ text }) => {
        const { roster } = home.account.agent.ledger.state;
        const path = resolve(cwd, text.trim());
        withFile("Name a new file in an existing folder", () =>
          writeFileSync(path, encodeRoster(roster), { flag: "wx" }),
        );
        print(
          `Copy ${path} to each other member, and type adopt <file> there. It must show ${codeOf(roster)}.`,
        );
      },
    },
    adopt: {
      usage: "<file>",
      summary: "continue from another member's roster, after an override",
      run: async ({ text, signal }) => {
        const bytes = withFile("Name the file that roster has saved", () =>
          readFileSync(resolve(cwd, text.trim())),
        );
        const roster = readRoster(new Uint8Array(bytes));
        const members = roster.constitution.members.map((one) => `${one.id} (${kindInWords(one)})`);
        const question = `The members will be ${members.join(", ")}. Does the owner confirm that, and does their device show ${codeOf(roster)}?`;
        if (!(await ask(question, { signal }))) return print(UNCHANGED);
        await home.adopt(roster);
        print("This device has adopted the roster.");
      },
    },
  };
}

/**
 * Removes members without a vote, after warning of the keys that would be left with too few shares.
 */
async function override(
  { home, print, ask }: CommandContext,
  remove: readonly string[],
  signal: AbortSignal,
): Promise<void> {
  const { voters } = home.constitution;
  const { members, keys, kits } = await home.status();
  if (voters.every(({ id }) => id !== home.id))
    return print(`Type it on one of the account's devices: ${home.id} has no vote.`);
  const others = members.map(({ id }) => id).filter((id) => id !== home.id);
  if (remove.some((id) => !others.includes(id)))
    return print(
      `Name the lost ones among the other members: ${others.join(", ") || "there are none"}.`,
    );
  const lostKeys = keys
    .filter(
      ({ members: holders, missing = [], threshold }) =>
        holders.filter((id) => ![...remove, ...missing].includes(id)).length < threshold,
    )
    .map(({ keyset }) => keyset);
  const cost =
    lostKeys.length === 0
      ? ""
      : ` Too few shares will be left of ${lostKeys.join(", ")}: these keys, and all keys derived from them, are lost for good.`;
  const kit =
    kits.length === 0
      ? ""
      : ` No recovery kit follows an override. With a kit's words, run aura device recover --lost ${remove.join(" ")} on a new device instead, which keeps the keys.`;
  const question = `This removes ${remove.join(", ")} for good, without a vote.${cost}${kit} Continue?`;
  if (!(await ask(question, { signal }))) return print(UNCHANGED);
  await home.adopt(changedByHand(home.account.agent.ledger, { remove }));
  print(`The account continues without ${remove.join(", ")}.`);
  const remaining = others.filter((id) => !remove.includes(id));
  if (remaining.length > 0) print(`Type roster <file>, and have ${remaining.join(", ")} adopt it.`);
  for (const keyset of lostKeys) print(`Type replace ${keyset} for a new ${keyset} key.`);
  for (const { id } of kits) print(`Type make-kit, and then revoke-kit ${id}.`);
}

function withFile<Result>(todo: string, access: () => Result): Result {
  try {
    return access();
  } catch (cause) {
    throw new ProtocolError({ code: "InvalidInput", what: errorMessage(cause), todo, cause });
  }
}
