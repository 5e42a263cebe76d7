"""The writers and charts that all reports share: HTML, JUnit, SARIF and text."""
