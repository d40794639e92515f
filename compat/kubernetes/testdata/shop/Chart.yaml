apiVersion: v2
name: shop
description: An application that has the chart as a dependency.
version: 1.0.0
dependencies:
  - name: blumfeld
    version: "*"
    condition: blumfeld.enabled
