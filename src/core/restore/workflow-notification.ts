import * as z from 'zod';

/** How an execution of the recovery workflow has ended, for the alarm topic. */
export const Notification = z.object({
  subject: z.string(),
  /** An execution that began before a stack's update publishes this. */
  text: z.string(),
  /** For SNS's `MessageStructure: json`. */
  message: z.string(),
});
export type Notification = z.infer<typeof Notification>;

/** Amazon Q's limit for a description. */
const MAX_CHAT_CHARACTERS = 8000;

/**
 * Amazon Q Developer subscribes to a topic by HTTPS, and drops plain text, so that protocol gets its format:
 * https://docs.aws.amazon.com/chatbot/latest/adminguide/custom-notifs.html
 */
export const buildChatMessage = (title: string, description: string) => ({
  version: '1.0',
  source: 'custom',
  content: { textType: 'client-markdown', title, description },
});

export function buildNotification(status: string, paragraphs: readonly string[]): Notification {
  const subject = `Ledgerhold recovery: ${status}`;
  const text = paragraphs.join('\n\n');
  const chat = buildChatMessage(subject, text.slice(0, MAX_CHAT_CHARACTERS));
  return { subject, text, message: JSON.stringify({ default: text, https: JSON.stringify(chat) }) };
}
