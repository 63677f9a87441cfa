// Paths count from the root of the repository, where javascript_check.sh runs ESLint.
import js from "@eslint/js";
import globals from "globals";

/** @type {import("eslint").Linter.Config[]} */
export default [
  js.configs.recommended,
  {files: ["tests/**"], languageOptions: {globals: globals.node}},
  // Tests of the viewer hand functions to the browser.
  {files: ["web/**", "tests/browser/**"], languageOptions: {globals: globals.browser}},
];
