components:
  supplied-mailpit:
    image: axllent/mailpit:v1.30.1
    software: mailpit
    digest: null
    version: [/mailpit, version, --no-release-check]
    optional: true
    build:
      - recipe: smtp
        software: mailpit
        fidelity: same-software
        from: conda-forge's package
        conda_packages:
          x86_64:
            linux-64/mailpit-1.30.1-hb03c661_0.conda:
              0aecc51859fbfc71a8050ba070897c886aa69e09536753103bc9bf3f91db6a6a
        put: mailpit
