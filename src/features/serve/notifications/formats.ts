import type { Notification } from './channel.ts';

/** A notification of `serve`, or the one of `notify test`. */
export type Message = Omit<Notification, 'alarm'> & { readonly alarm: Notification['alarm'] | 'TEST' };

/** Keeps a whole message within Teams' 28 KB, and a title within PagerDuty's 1,024 characters. */
const MAX_LINE_LENGTH = 1000;

/** For an incoming webhook of Slack, or of a chat that accepts its format, such as Mattermost. */
export function toSlackMessage(message: Message): object {
  const text = [formatTitle(message), ...listDetails(message)].map(toInertText).join('\n');
  return {
    text: text.replaceAll('&', '&amp;').replaceAll('<', '&lt;').replaceAll('>', '&gt;'),
    mrkdwn: false,
    link_names: false,
    unfurl_links: false,
    unfurl_media: false,
  };
}

/** An Adaptive Card for a webhook of Teams. It has only text runs, because a text block would interpret Markdown. */
export function toTeamsMessage(message: Message): object {
  const toParagraph = (text: string, style = {}) => ({
    type: 'RichTextBlock',
    inlines: [{ type: 'TextRun', text: toInertText(text), ...style }],
  });
  const color = message.state === 'cleared' ? 'good' : message.level === 'page' ? 'attention' : 'warning';
  const body = [
    toParagraph(formatTitle(message), { weight: 'bolder', color }),
    ...listDetails(message).map((line) => toParagraph(line)),
  ];
  const content = { type: 'AdaptiveCard', version: '1.2', body };
  return {
    type: 'message',
    attachments: [{ contentType: 'application/vnd.microsoft.card.adaptive', contentUrl: null, content }],
  };
}

const PAGERDUTY_SEVERITIES = { page: 'critical', notify: 'warning' } as const;

/** For PagerDuty's Events API v2. An alarm of a node is one alert: raising it again updates it, clearing resolves it. */
export function toPagerDutyEvent(message: Message, routingKey: string): object {
  const { network, node, alarm, level, state, at, what } = message;
  const alert = { routing_key: routingKey, dedup_key: `ledgerhold/${network}/${node}/${alarm}` };
  if (state === 'cleared') return { ...alert, event_action: 'resolve' };
  return {
    ...alert,
    event_action: 'trigger',
    client: 'Ledgerhold',
    payload: {
      summary: toInertText(`${formatTitle(message)}: ${what}`),
      severity: alarm === 'TEST' ? 'info' : PAGERDUTY_SEVERITIES[level],
      source: node,
      group: network,
      class: alarm,
      timestamp: at,
      custom_details: { details: listDetails(message).map(toInertText).join('\n') },
    },
  };
}

/** Plain text. The subject has only names from the config, and nothing that a server or a member has said. */
export const toEmail = (message: Message): { subject: string; text: string } => ({
  subject: `Ledgerhold: ${formatTitle(message)}`.replace(/\p{Cc}+/gu, ' '),
  text: `${listDetails(message).join('\n\n')}\n`,
});

const formatTitle = ({ alarm, state, node, network, repeat }: Message): string =>
  `${alarm} ${repeat ? 'still ' : ''}${state} for ${node} (${network})`;

const listDetails = ({ level, state, means, what, error, runbook }: Message): string[] =>
  state === 'cleared'
    ? [what]
    : [
        what,
        `Level: ${level}`,
        `Meaning: ${means}`,
        ...(error?.remedy === undefined ? [] : [error.remedy]),
        `Runbook: ${runbook}`,
      ];

/**
 * The first character of whatever a chat reads as a mention or as a link with a label: `@name` (but not in
 * `user@host`), `<!here>`, `<at>`, `<url|label>`, `[label](url)`.
 */
const MARKUP = /(?<![a-z\d])@|@(?=all|channel|everyone|here)|<(?=\S)|\](?=[(:[])/gi;

/**
 * Shortens text and breaks its markup with a zero-width space, because it may quote a server or a member. Options such
 * as `mrkdwn` are not enough: Mattermost ignores them, and PagerDuty passes text on to chats.
 */
function toInertText(text: string): string {
  const inert = text.replace(MARKUP, '$&\u200b');
  return inert.length <= MAX_LINE_LENGTH ? inert : `${inert.slice(0, MAX_LINE_LENGTH - 1).toWellFormed()}…`;
}
