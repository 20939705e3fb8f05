from rhea_llm.launcher import main

main()
