/** The payment provider. */
export interface Payout {
  readonly to: string;
  readonly euros: number;
  /** The claim's id, which the provider sends back in its webhook. */
  readonly reference: string;
  readonly idempotencyKey: string;
}

export interface Bank {
  /** Orders the payout, and returns the order's number. */
  pay(payout: Payout): Promise<string>;
  /** Reverses a transfer. */
  recall(transfer: string, idempotencyKey: string): Promise<void>;
}

/**
 * A fake bank that fails each payout's first attempt. On the retry, it prints the webhook that a
 * real provider would send.
 */
export function demoBank(webhookUrl: string): Bank {
  const tried = new Set<string>();
  return {
    pay: async ({ to, euros, reference, idempotencyKey }) => {
      const order = idempotencyKey.slice(0, 8);
      if (!tried.has(idempotencyKey)) {
        tried.add(idempotencyKey);
        console.log(`bank: unavailable for order ${order}`);
        throw new Error("The bank is unavailable");
      }
      const event = JSON.stringify({
        id: `event-${order}`,
        reference,
        data: { transfer: `TR-${order}` },
      });
      console.log(`bank: accepted order ${order}, ${euros} euros to ${to}. Confirm it with:`);
      console.log(
        `curl ${webhookUrl} -H "Authorization: Bearer \${WEBHOOK_TOKEN:-demo}" -d '${event}'`,
      );
      return order;
    },
    recall: async (transfer) => console.log(`bank: recalled ${transfer}`),
  };
}
