const MASK = '***';

/** Each match is replaced by its first group and the mask. */
const SECRET_PARTS: readonly RegExp[] = [
  // After a wrong signature, AWS quotes the canonical request, which has the session token.
  /(The Canonical String for this request should have been )[\s\S]*/g,
  // Long, and only for those who may call sts:DecodeAuthorizationMessage.
  /(Encoded authorization failure message: )[\w*-]*/g,
  // A signed URL, also as the value of another URL's parameter.
  /()https?(?::|%3A)[^\s"'<>]*X-Amz-(?:Signature|Credential|Security-Token)[^\s"'<>]*/gi,
  /(X-Amz-(?:Signature|Security-Token)(?:[=:]|%3D) ?)[^\s&"'<>]+/gi,
];

/** The parameters of our requests whose values are secret. A validation error may quote them. */
const SECRET_PARAMETERS = ['SecretString', 'MasterUserPassword', 'PreSignedUrl'];

/** Masks credentials and signed URLs in a message from AWS, and the secrets of the request, if that is known. */
export function redactAwsMessage(message: string, request: object = {}): string {
  let text = message;

  for (const name of SECRET_PARAMETERS) {
    const value: unknown = Reflect.get(request, name);
    if (typeof value === 'string' && value !== '') text = text.replaceAll(value, MASK);
  }

  return SECRET_PARTS.reduce((rest, part) => rest.replace(part, `$1${MASK}`), text);
}
