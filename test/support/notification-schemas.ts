import * as z from 'zod';

// What the services publish about the requests that they accept, restated for the parts that we use. Objects are
// strict, so that a misspelled field fails.

/** `IncomingWebhookSendArguments` of @slack/webhook, and `mrkdwn` of chat.postMessage, whose text ends at 40,000. */
export const SlackMessage = z.strictObject({
  text: z
    .string()
    .min(1)
    .max(40_000)
    .regex(/^(?:[^&<>]|&(?:amp|lt|gt);)*$/),
  mrkdwn: z.boolean().optional(),
  link_names: z.boolean().optional(),
  unfurl_links: z.boolean().optional(),
  unfurl_media: z.boolean().optional(),
});

const TextRun = z.strictObject({
  type: z.literal('TextRun'),
  text: z.string(),
  weight: z.enum(['default', 'lighter', 'bolder']).optional(),
  color: z.enum(['default', 'dark', 'light', 'accent', 'good', 'warning', 'attention']).optional(),
});

/** "Create Incoming Webhooks" in the Teams documentation; the card follows microsoft/AdaptiveCards, schema 1.2. */
export const TeamsMessage = z
  .strictObject({
    type: z.literal('message'),
    attachments: z.tuple([
      z.strictObject({
        contentType: z.literal('application/vnd.microsoft.card.adaptive'),
        contentUrl: z.null(),
        content: z.strictObject({
          type: z.literal('AdaptiveCard'),
          version: z.literal('1.2'),
          body: z.array(z.strictObject({ type: z.literal('RichTextBlock'), inlines: z.array(TextRun).min(1) })),
        }),
      }),
    ]),
  })
  .refine((message) => Buffer.byteLength(JSON.stringify(message)) <= 28_000);

const alert = { routing_key: z.string().min(1), dedup_key: z.string().min(1).max(255) };

/** reference/events-v2/openapiv3.json in PagerDuty/api-schema, and the length limits of the Events API. */
export const PagerDutyEvent = z.discriminatedUnion('event_action', [
  z.strictObject({ ...alert, event_action: z.literal('resolve') }),
  z.strictObject({
    ...alert,
    event_action: z.literal('trigger'),
    client: z.string().optional(),
    payload: z.strictObject({
      summary: z.string().min(1).max(1024),
      severity: z.enum(['critical', 'error', 'warning', 'info']),
      source: z.string().min(1),
      timestamp: z.iso.datetime().optional(),
      group: z.string().optional(),
      class: z.string().optional(),
      custom_details: z.record(z.string(), z.unknown()).optional(),
    }),
  }),
]);
