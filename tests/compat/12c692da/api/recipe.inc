// rhea/recipe.h: as in ead3562
