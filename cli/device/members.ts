/**
 * The `aura device` commands for membership and recovery. In a recovery, guardians (friends'
 * devices that hold recovery shares) give the account to a new device, after a cooldown in which
 * the owner can veto.
 */
import type { DeviceInvitation } from "../../hosts/device/index.ts";
import type { CommandContext, Commands } from "./command.ts";
import { parseDuration } from "./command.ts";
import { durationInWords } from "./recovery.ts";

const INVITATION_LIFETIME = "3d";

export function memberCommands({ home, print }: CommandContext): Commands {
  return {
    invite: {
      usage: "[guardian] [lifetime]",
      summary:
        "invite a device, or a friend's device as a recovery guardian; the code lasts for a lifetime such as 1h (default: 3d)",
      run: async ({ words, signal }) => {
        const lifetime = words.find((word) => /^-?\d/.test(word)) ?? INVITATION_LIFETIME;
        const kind = words.find((word) => word !== lifetime) ?? "device";
        // Refuse unknown words: a misspelt "guardian" must not invite a friend as a voting device.
        if (kind !== "device" && kind !== "guardian")
          return print("Type invite [guardian] [lifetime]");
        const invitation = await home.invite(kind, {
          lifetime: parseDuration("lifetime", lifetime),
          signal,
        });
        showCode(print, invitation, lifetime);
        print(`${await invitation.joined} has joined the account.`);
        await invitation.withdraw();
      },
    },
    remove: {
      methods: ["removeDevice"],
      usage: "<device> [threshold]",
      summary:
        "remove a member and reshare its keys, lowering a threshold if it must, but not below the given one",
      run: async ({ words: [id = "", threshold], signal }) => {
        await home.removeDevice(
          id,
          threshold === undefined ? { signal } : { signal, threshold: Number(threshold) },
        );
        print(`${id} has left the account.`);
      },
    },
    lost: {
      usage: "<device> [abandonKeys]",
      summary: "remove a lost device; the remaining ones confirm it",
      run: async ({ words: [id = "", option], signal }) => {
        await home.lost(id, { signal, abandonKeys: option === "abandonKeys" });
        print(`${id} has left the account.`);
      },
    },
    move: {
      methods: ["moveRelay"],
      usage: "<relay URL>",
      summary: "move the account to another relay",
      run: async ({ words: [url = ""], signal }) => {
        await home.moveRelay(url, { signal });
        print(
          "The account has moved. Keep the old relay running until every device and guardian has been online.",
        );
        if (home.snapshot().kits.length > 0)
          print(
            "Write the new URL on each recovery kit: the old one works only while that relay runs.",
          );
      },
    },
  };
}

export function recoveryCommands({ home, print, cooldown }: CommandContext): Commands {
  return {
    recover: {
      usage: "[lost devices]",
      summary: "on a guardian: recover the account to a new device (default: all are lost)",
      run: async ({ words, signal }) => {
        if (
          !home.constitution.members.some(({ id, kind }) => id === home.id && kind === "guardian")
        )
          return print(
            `Type it on a guardian's device: ${home.id} is not a guardian.${home.snapshot().kits.length > 0 ? " To use a recovery kit, run aura device recover on the new device." : ""}`,
          );
        const recovery = await home.recover(words.length === 0 ? undefined : words, {
          lifetime: INVITATION_LIFETIME,
          signal,
        });
        showCode(print, recovery, INVITATION_LIFETIME);
        print(
          `The cooldown is ${durationInWords(cooldown)}, or three times that after a veto. Guardians with a longer --cooldown will refuse.`,
        );
        await recovery.joined;
        await recovery.withdraw();
        print("The new device has joined. Type status to follow the recovery.");
        await recovery.recovered;
        print("The new device has the account.");
      },
    },
    "cancel-recovery": {
      methods: ["cancelRecovery"],
      usage: "",
      summary:
        "on a guardian, or a kit's new device: withdraw from a recovery that is not committed",
      run: async () => {
        await home.cancelRecovery();
        print("This device has withdrawn from any recovery that is not committed.");
      },
    },
  };
}

function showCode(
  print: CommandContext["print"],
  { code }: DeviceInvitation,
  lifetime: string,
): void {
  print(`On the new device: npx aura device join <its name> ${code}`);
  print(
    `The code works once, for ${lifetime.replace(/\d$/, "$&s")}, while this device runs. Type cancel to withdraw it.`,
  );
}
