/** Keeps a sealed payload out of the blame, whose reason every device can read. */
import type { Verdict } from "../../../dsl/action.ts";

/** A shorter word, such as `id`, is part of too many fixed reasons. */
const MIN_WORD = 4;

/**
 * The verdict, with the reason `Rejected` in place of one that may quote the payload. Only a single word that shares
 * nothing with the payload stays.
 *
 * @param text the payload as text
 */
export function withPublicReason(
  verdict: Verdict,
  text: () => string,
): Verdict & { readonly explanation?: string } {
  if (verdict.accepted || verdict.reason === undefined) return verdict;
  const { reason } = verdict;
  const words = text().split(/[^A-Za-z]+/);
  const isQuoted = (word: string): boolean =>
    word.toLowerCase().includes(reason.toLowerCase()) ||
    (word.length >= MIN_WORD && reason.includes(word));
  if (/^[A-Za-z]+$/.test(reason) && !words.some(isQuoted)) return verdict;
  return { ...verdict, reason: "Rejected", explanation: `accept rejected it as ${reason}` };
}
