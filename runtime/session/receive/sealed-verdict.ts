/**
 * Keeps a sealed (encrypted) payload from leaking through the reason with which `accept` rejects
 * it. That reason goes into the blame, which every device can read.
 */
import type { Verdict } from "../../../dsl/model/action.ts";

/**
 * The shortest payload word that counts as quoted. A shorter word, such as `id`, is part of too
 * many fixed reasons.
 */
const MIN_WORD = 4;

/**
 * Replaces a rejection's reason with `Rejected` if it may quote the payload. Only a plain name that
 * shares no word with the payload stays.
 * @param text the payload as text
 */
export function withPublicReason(
  verdict: Verdict,
  text: () => string,
): Verdict & { readonly explanation?: string } {
  if (verdict.accepted || verdict.reason === undefined) return verdict;
  const { reason } = verdict;
  if (!mayQuote(reason, text())) return verdict;
  return { ...verdict, reason: "Rejected", explanation: `accept rejected it as ${reason}` };
}

function mayQuote(name: string, payload: string): boolean {
  const overlaps = (word: string): boolean =>
    word.toLowerCase().includes(name.toLowerCase()) ||
    (word.length >= MIN_WORD && name.includes(word));
  return !/^[A-Za-z_-]+$/.test(name) || payload.split(/[^A-Za-z]+/).some(overlaps);
}
