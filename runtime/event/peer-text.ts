/** Makes text that another device has chosen safe for errors, logs and terminals. */

const MAX_LENGTH = 300;

/**
 * Truncates text to one line of at most 300 characters. Line breaks and tabs become spaces, and
 * control, format and bidi characters become U+FFFD.
 */
export function peerText(text: string): string {
  return (text.length > MAX_LENGTH ? `${text.slice(0, MAX_LENGTH)}…` : text)
    .replaceAll(/[\t\n\r\u2028\u2029]/g, " ")
    .replaceAll(/\p{C}/gu, "\uFFFD");
}
