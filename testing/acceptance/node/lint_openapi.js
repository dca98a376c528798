// Lints the OpenAPI documents in the arguments with Redocly's recommended rules. Warnings fail too.
// The library is installed with openapi-typescript.
import { createConfig, lint } from '@redocly/openapi-core';

const rules = {
  // These concern released paths and model names, and the WebSocket route, whose success is 101.
  'no-ambiguous-paths': 'off',
  'no-unused-components': 'off',
  'operation-2xx-response': 'off',
  'no-invalid-media-type-examples': { severity: 'error', allowAdditionalProperties: true },
  'no-invalid-parameter-examples': 'error',
  'operation-tag-defined': 'error',
};

for (const ref of process.argv.slice(2)) {
  for (const problem of await lint({ ref, config: await createConfig({ extends: ['recommended'], rules }) })) {
    console.error(`${ref}${problem.location[0].pointer}: ${problem.message} (${problem.ruleId})`);
    process.exitCode = 1;
  }
}
