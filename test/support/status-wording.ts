/** Finds repetition, assembled sentences and unchecked promises in the output of `vedette status`. */
import { sentencesOf } from '../../src/base/text/format.js';
import type { Status } from '../../src/operations/monitoring/model/status.js';
import { printed } from './printed-status.js';

const FLAWS: Readonly<Record<string, RegExp>> = {
  'a problem directly after HEALTHY': /^HEALTHY: (?!A failover would work|The (group|cluster) is available)/,
  'a plural after 1': /(?<![\d.:-])1 (members|replicas|sentinels|masters|voters|votes|slots|keys)\b/,
  'a number directly after an address': /\d:\d+ \d/,
  'a missing value': /\b(undefined|null|NaN|Infinity)\b|\[object|\(\)/,
  'doubled punctuation': /[.,:] ?[.,](?!\.)|\.\./,
  'a node id in the place of an address': /\b[0-9a-f]{8}:0\b/,
  'a promise without evidence': /resolves? (within|by itself|itself)|automatically once/,
  'a fragment': /The (cause|result):|Unlike the others:|advice: shard-\d+:/,
  'a verb that does not fit its subject': /(?<=^|[.:] )\S+ and \S+ (is|has) /,
};

export function* flawsOfWording(status: Status): Iterable<string> {
  const output = printed(status).trimEnd();
  const [headline, ...blocks] = output.split('\n\n');
  const paragraphs = [headline, ...blocks.filter((block) => !block.startsWith('MEMBER'))]
    .flatMap((block) => block.split(/\n(?! )/))
    .map((paragraph) => paragraph.replace(/\s+/g, ' ').split(' $ ')[0].trim());
  for (const paragraph of paragraphs) {
    for (const [flaw, pattern] of Object.entries(FLAWS))
      if (pattern.test(paragraph)) yield `${flaw}: ${paragraph}`;
    if (!/[.:]$/.test(paragraph)) yield `no full stop: ${paragraph}`;
  }
  const sentences = paragraphs.flatMap((paragraph) =>
    sentencesOf(paragraph.replace(/^(HEALTHY.*?|AT RISK|DOWN|advice|Details): /, '')),
  );
  for (const [index, sentence] of sentences.entries())
    if (sentences.indexOf(sentence) < index && sentence !== 'Likewise:') yield `said twice: ${sentence}`;
  if (status.served === undefined) return;
  const text = paragraphs.join(' ');
  for (const address of status.served.flatMap(({ addresses, name }) =>
    addresses.filter((each) => each !== name),
  ))
    if (text.includes(address)) yield `${address} has a second name: ${text}`;
  for (const { name } of status.served) if (/:0$|:16\d{3}$/.test(name)) yield `the table has ${name}`;
}
