/**
 * Tells a device's user that its relay has refused a message from another account for lack of
 * space. For each refusal, the relay leaves a *notice*, which names the exceeded limit, in a
 * channel beside the device's inbox.
 */
import { ProtocolError } from "../../../dsl/errors/errors.ts";
import { INBOX_LIMITS, refusalChannel } from "../../wire/inbox-address.ts";
import type { InboxLimit } from "../../wire/inbox-address.ts";
import type { LogClient } from "../../wire/log-client.ts";
import type { ContactsContext } from "./context.ts";

interface NoticeOptions extends Pick<ContactsContext, "time" | "onError"> {
  readonly url: string;
  /** The relay channel of this device's inbox. */
  readonly channel: string;
}

/**
 * Each cause is reported at most once a day, since a sender retries every few seconds and each
 * refusal leaves a notice.
 */
const REPORT_EVERY_SECONDS = 86_400;
const RAISE = "the relay's operator to raise the quota with `aura relay quota`";
const ADVICE: Readonly<Record<InboxLimit, readonly [why: string, todo: string]>> = {
  inbox: ["this device's inbox was full", "Keep this device online, so that it empties its inbox"],
  half: [
    "the account's inboxes may fill only half of its quota",
    `Open the account's other devices, so that they empty their inboxes, or ask ${RAISE}`,
  ],
  quota: ["the account's quota was used up", `Ask ${RAISE}`],
};

/**
 * Reads the relay's refusal notices, reports them to `onError` and deletes them. Returns a function
 * that stops reading.
 */
export function reportRefusals(logs: LogClient, options: NoticeOptions): () => void {
  const { url, time, onError } = options;
  const channel = refusalChannel(options.channel);
  const reportedAt = new Map<InboxLimit, number>();
  return logs.read(channel, "", ({ messages, cursor }) => {
    if (messages.length > 0) logs.truncate(channel, cursor).catch(() => undefined);
    const texts = new Set(messages.map((message) => new TextDecoder().decode(message)));
    for (const limit of INBOX_LIMITS.filter((each) => texts.has(each))) {
      if (time.epoch() < (reportedAt.get(limit) ?? -Infinity) + REPORT_EVERY_SECONDS) continue;
      reportedAt.set(limit, time.epoch());
      const [why, todo] = ADVICE[limit];
      onError(
        new ProtocolError({
          code: "Storage",
          what: `the relay at ${new URL(url).host} refused a contact's message: ${why}`,
          todo: `${todo}. The contact sends the message again`,
        }),
      );
    }
  });
}
